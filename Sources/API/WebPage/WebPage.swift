internal import CWebPage

/// The files of the page `/ui/`. They are plain HTML, CSS and JavaScript in the folder `page`, and
/// `CWebPage` puts them into the program.
///
///     index.html ─▶ style.css, icon.svg
///                └▶ app.js ─┬▶ members.js ─▶ verdict.js    GET /v2/status/members
///                           ├▶ plots.js                    GET /metrics
///                           ├▶ top.js                      GET /v2/admin/top
///                           ├▶ survey.js                   search and sizes, in either key space
///                           ├▶ v2.js ─▶ tree.js            the open keys and their watch
///                           │            └▶ folder.js ─▶ key.js ─▶ history.js
///                           └▶ v3.js ─▶ listing.js ─▶ revision.js
///                                    └▶ leases.js          all by gateway.js: POST /v3/…
///
///     value.js, json.js, pane.js, forms.js    the open key of either key space
///     kubernetes.js                           its objects as text
///     http.js, dom.js, keys.js, text.js       requests, elements and names, for all of them
///
/// Everything comes from the member that serves the page. Values are inserted as text, and the
/// headers forbid foreign scripts, so a key cannot change the page's behaviour.
package enum WebPage {
    /// `--ui`: the features of the page.
    package enum Mode: String, Sendable {
        case off, read, write
    }

    package struct File: Sendable {
        package let name: String
        package let bytes: [UInt8]

        package var contentType: StaticString {
            switch name.split(separator: ".").last {
            case "js": "text/javascript; charset=utf-8"
            case "css": "text/css; charset=utf-8"
            case "svg": "image/svg+xml"
            default: "text/html; charset=utf-8"
            }
        }
    }

    /// The first file is the page itself, and has an empty name.
    package static let files: [File] = {
        var count = 0
        let first = kvd_page_files(&count)
        return UnsafeBufferPointer(start: first, count: count).map {
            File(name: String(cString: $0.name), bytes: Array(String(cString: $0.text).utf8))
        }
    }()

    /// The header lines of each file, each ending with CR LF.
    ///
    /// Browsers revalidate each time, so that a page never mixes scripts of two versions. With
    /// `no-referrer`, some browsers would hide the page's origin from the member, which then
    /// refuses its writes.
    package static let headerLines: StaticString = """
        Cache-Control: no-cache\r
        Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; \
        img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; \
        frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'\r
        Cross-Origin-Opener-Policy: same-origin\r
        Cross-Origin-Resource-Policy: same-origin\r
        Referrer-Policy: same-origin\r
        X-Frame-Options: DENY\r

        """
}
