/// The files of the page `/ui/`. They are plain HTML, CSS and JavaScript in the folder `page`, and
/// the build puts them into the program.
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
        package let name: StaticString
        package let contentType: StaticString
        package let bytes: [UInt8]
    }

    /// The first file is the page itself.
    package static let files = [
        File(name: "", contentType: html, bytes: PackageResources.index_html),
        File(name: "app.js", contentType: script, bytes: PackageResources.app_js),
        File(name: "dom.js", contentType: script, bytes: PackageResources.dom_js),
        File(name: "folder.js", contentType: script, bytes: PackageResources.folder_js),
        File(name: "forms.js", contentType: script, bytes: PackageResources.forms_js),
        File(name: "gateway.js", contentType: script, bytes: PackageResources.gateway_js),
        File(name: "history.js", contentType: script, bytes: PackageResources.history_js),
        File(name: "http.js", contentType: script, bytes: PackageResources.http_js),
        File(name: "json.js", contentType: script, bytes: PackageResources.json_js),
        File(name: "key.js", contentType: script, bytes: PackageResources.key_js),
        File(name: "keys.js", contentType: script, bytes: PackageResources.keys_js),
        File(name: "kubernetes.js", contentType: script, bytes: PackageResources.kubernetes_js),
        File(name: "leases.js", contentType: script, bytes: PackageResources.leases_js),
        File(name: "listing.js", contentType: script, bytes: PackageResources.listing_js),
        File(name: "members.js", contentType: script, bytes: PackageResources.members_js),
        File(name: "pane.js", contentType: script, bytes: PackageResources.pane_js),
        File(name: "plots.js", contentType: script, bytes: PackageResources.plots_js),
        File(name: "revision.js", contentType: script, bytes: PackageResources.revision_js),
        File(name: "survey.js", contentType: script, bytes: PackageResources.survey_js),
        File(name: "text.js", contentType: script, bytes: PackageResources.text_js),
        File(name: "top.js", contentType: script, bytes: PackageResources.top_js),
        File(name: "tree.js", contentType: script, bytes: PackageResources.tree_js),
        File(name: "v2.js", contentType: script, bytes: PackageResources.v2_js),
        File(name: "v3.js", contentType: script, bytes: PackageResources.v3_js),
        File(name: "value.js", contentType: script, bytes: PackageResources.value_js),
        File(name: "verdict.js", contentType: script, bytes: PackageResources.verdict_js),
        File(name: "style.css", contentType: style, bytes: PackageResources.style_css),
        File(name: "icon.svg", contentType: "image/svg+xml", bytes: PackageResources.icon_svg),
    ]

    private static let html: StaticString = "text/html; charset=utf-8"
    private static let style: StaticString = "text/css; charset=utf-8"
    private static let script: StaticString = "text/javascript; charset=utf-8"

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
