"""MkDocs hooks that make the documentation work both in the repository and as a self-contained site.

A page may link to any file of the repository, such as a sample manifest. MkDocs publishes only docs/, so
these hooks add a page below repository/ for each such file. They also warn about links to headings that do
not exist and about pages that are missing from the navigation. In strict mode, a warning fails the build.
"""

import logging
import pathlib
import posixpath
import re
import tempfile

from mkdocs.structure.files import File

ROOT = pathlib.Path(__file__).resolve().parents[1]
PREFIX = "repository/"
# Matches the target of a relative Markdown link, without the fragment.
LINK = re.compile(r"(?<=\]\()(?![a-z]+:)[^)#\s]+(?=[)#])")

log = logging.getLogger("mkdocs.plugins.dohle")
_generated = tempfile.TemporaryDirectory(prefix="dohle-docs-")
_sources = {}  # Maps the path of each Markdown page in the site to its path in the repository.
_html = {}  # Maps the URL of each page to its content.


def _resolve(source, link):
    return posixpath.normpath(posixpath.join(posixpath.dirname(source), link))


def _site_path(path):
    """Returns the path in the site for a path in the repository."""
    if path.startswith("docs/"):
        return path.removeprefix("docs/")
    return PREFIX + path + ("" if path.endswith(".md") else ".md")


def _add_page(path, files, config):
    """Adds a page that shows a file, or lists a directory, from outside docs/."""
    if (ROOT / path).is_dir():
        text = "".join(f"{entry.name}\n" for entry in sorted((ROOT / path).iterdir()))
    else:
        text = (ROOT / path).read_text()
    if not path.endswith(".md"):
        language = pathlib.PurePath(path).suffix.lstrip(".") or "text"
        text = f"# {path}\n\n``````{language}\n{text}``````\n"
    page = pathlib.Path(_generated.name, _site_path(path))
    page.parent.mkdir(parents=True, exist_ok=True)
    page.write_text(text)
    files.append(File(_site_path(path), _generated.name, config["site_dir"], config["use_directory_urls"]))


def on_files(files, config):
    _sources.clear()
    _html.clear()
    for file in [file for file in files if file.src_uri.endswith((".py", ".pyc"))]:
        files.remove(file)
    pending = [f"docs/{file.src_uri}" for file in files.documentation_pages()]
    while pending:
        source = pending.pop()
        _sources[_site_path(source)] = source
        for link in LINK.findall((ROOT / source).read_text()):
            target = _resolve(source, link)
            # MkDocs reports the links whose target does not exist.
            if (ROOT / target).exists() and not files.get_file_from_path(_site_path(target)):
                _add_page(target, files, config)
                if target.endswith(".md"):
                    pending.append(target)
    return files


def on_nav(nav, config, files):
    listed = {page.file.src_uri for page in nav.pages}
    for file in files.documentation_pages():
        if file.src_uri not in listed and not file.src_uri.startswith(PREFIX):
            log.warning("docs/%s is missing from the navigation in mkdocs.yml.", file.src_uri)
    return nav


def on_page_markdown(markdown, page, **_):
    source = _sources.get(page.file.src_uri)
    if source is None:
        return markdown
    directory = posixpath.dirname(page.file.src_uri) or "."
    return LINK.sub(
        lambda link: posixpath.relpath(_site_path(_resolve(source, link[0])), directory), markdown
    )


def on_page_content(html, page, **_):
    _html[page.url] = html
    return html


def on_post_build(config):
    for url, html in _html.items():
        for link, fragment in re.findall(r'<a href="([^"#:]*)#([^"]+)"', html):
            target = _resolve(url, link) if link else url
            if f'id="{fragment}"' not in _html.get(target, ""):
                log.warning("%s links to the heading #%s, which %s does not have.", url, fragment, target)
