#pragma once

/// A file of the page. Its text ends with a zero byte.
struct kvd_page_file {
    const char *_Nonnull name;
    const unsigned char *_Nonnull text;
};

/// Returns the files of `WebPage/page`, and sets `count` to their number.
const struct kvd_page_file *_Nonnull kvd_page_files(long *_Nonnull count);
