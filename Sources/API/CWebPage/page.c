// SwiftPM can embed files too, but the Swift compiler needs 20 s for the array literals that it generates.
#include "CWebPage.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const struct kvd_page_file files[] = {
    {"", (const unsigned char[]){
#embed "../WebPage/page/index.html"
    , 0}},
    {"app.js", (const unsigned char[]){
#embed "../WebPage/page/app.js"
    , 0}},
    {"dom.js", (const unsigned char[]){
#embed "../WebPage/page/dom.js"
    , 0}},
    {"folder.js", (const unsigned char[]){
#embed "../WebPage/page/folder.js"
    , 0}},
    {"forms.js", (const unsigned char[]){
#embed "../WebPage/page/forms.js"
    , 0}},
    {"gateway.js", (const unsigned char[]){
#embed "../WebPage/page/gateway.js"
    , 0}},
    {"history.js", (const unsigned char[]){
#embed "../WebPage/page/history.js"
    , 0}},
    {"http.js", (const unsigned char[]){
#embed "../WebPage/page/http.js"
    , 0}},
    {"icon.svg", (const unsigned char[]){
#embed "../WebPage/page/icon.svg"
    , 0}},
    {"json.js", (const unsigned char[]){
#embed "../WebPage/page/json.js"
    , 0}},
    {"key.js", (const unsigned char[]){
#embed "../WebPage/page/key.js"
    , 0}},
    {"keys.js", (const unsigned char[]){
#embed "../WebPage/page/keys.js"
    , 0}},
    {"kubernetes.js", (const unsigned char[]){
#embed "../WebPage/page/kubernetes.js"
    , 0}},
    {"leases.js", (const unsigned char[]){
#embed "../WebPage/page/leases.js"
    , 0}},
    {"listing.js", (const unsigned char[]){
#embed "../WebPage/page/listing.js"
    , 0}},
    {"members.js", (const unsigned char[]){
#embed "../WebPage/page/members.js"
    , 0}},
    {"pane.js", (const unsigned char[]){
#embed "../WebPage/page/pane.js"
    , 0}},
    {"plots.js", (const unsigned char[]){
#embed "../WebPage/page/plots.js"
    , 0}},
    {"revision.js", (const unsigned char[]){
#embed "../WebPage/page/revision.js"
    , 0}},
    {"style.css", (const unsigned char[]){
#embed "../WebPage/page/style.css"
    , 0}},
    {"survey.js", (const unsigned char[]){
#embed "../WebPage/page/survey.js"
    , 0}},
    {"text.js", (const unsigned char[]){
#embed "../WebPage/page/text.js"
    , 0}},
    {"top.js", (const unsigned char[]){
#embed "../WebPage/page/top.js"
    , 0}},
    {"tree.js", (const unsigned char[]){
#embed "../WebPage/page/tree.js"
    , 0}},
    {"v2.js", (const unsigned char[]){
#embed "../WebPage/page/v2.js"
    , 0}},
    {"v3.js", (const unsigned char[]){
#embed "../WebPage/page/v3.js"
    , 0}},
    {"value.js", (const unsigned char[]){
#embed "../WebPage/page/value.js"
    , 0}},
    {"verdict.js", (const unsigned char[]){
#embed "../WebPage/page/verdict.js"
    , 0}},
};

const struct kvd_page_file *kvd_page_files(long *count) {
    *count = sizeof files / sizeof files[0];
    return files;
}
