"""Copies the manual into a folder that Zensical can build.

Usage: stage.py FOLDER REPOSITORY_URL

The pages are written for GitHub, and some are outside docs. The table in docs/README.md becomes
the navigation, and each YAML file that an index lists becomes a page. Links to other files lead
to the repository.
"""

import os
import re
import shutil
import sys
from pathlib import Path

import yaml
from markdown_it import MarkdownIt

HERE = Path(__file__).parent
INDEX = Path("docs/README.md")
EXAMPLES = Path("docs/examples/README.md")
OUTSIDE = {
    "README.md": "start/overview",
    "charts/weir/README.md": "operate/chart",
    "charts/weir/values.yaml": "operate/values",
    ".github/SECURITY.md": "operate/security",
    ".github/CONTRIBUTING.md": "contributing/changes",
}
LINK = re.compile(r"\[([^]]+)\]\(([^):#\s]+)\)")
CODE_OR_TARGET = re.compile(r"(`+).+?\1|\]\(([^):#\s]+)(?=[#)])", re.S)


def resolve(page, target):
    return Path(os.path.normpath(page.parent / target))


def links(page, text):
    """Returns the titles of the files that text links to."""
    return {resolve(page, target): title for title, target in LINK.findall(text)}


def place(file):
    """Returns the path of a file on the site, or None if it is not there."""
    if file.is_dir():
        file /= "README.md"
    if file.is_relative_to("docs"):
        return re.sub(r"\.yaml$", ".md", str(file.relative_to("docs")))
    return OUTSIDE[str(file)] + ".md" if str(file) in OUTSIDE else None


def relink(page, text, repository):
    def replace(match):
        if not match[2]:
            return match[0]
        file = resolve(page, match[2])
        if not place(file):
            return f"]({repository}/blob/main/{file}"
        return "](" + os.path.relpath(place(file), Path(place(page)).parent)

    return CODE_OR_TARGET.sub(replace, text)


def convert(text):
    """Converts GitHub's Markdown to the dialect of Python-Markdown.

    That indents lists by four spaces, needs a blank line before a block, and keeps the backslash
    of an escaped pipe in a table's code.
    """
    lines = text.split("\n")
    blocks = set()
    for token in MarkdownIt().enable("table").parse(text):
        first, end = token.map or (0, 0)
        if token.type == "list_item_open":
            indent = " " * (3 - len(token.info + token.markup))
            lines[first + 1 : end] = [indent + line for line in lines[first + 1 : end]]
            if not all(line.strip() for line in lines[first:end]):
                blocks.add(end)
        elif token.type == "tr_open":
            lines[first] = re.sub(r"`.+?`", lambda code: code[0].replace(r"\|", "|"), lines[first])
        elif token.type in ("bullet_list_open", "ordered_list_open", "table_open", "fence"):
            blocks.update((first, end))
    return "\n".join("\n" + line if i in blocks else line for i, line in enumerate(lines))


def main(folder, repository):
    docs = Path(folder, "docs")
    shutil.copytree("docs", docs)
    shutil.copy("cmd/weir/dashboard/assets/icon.svg", docs)
    shutil.copy(HERE / "style.css", docs)

    pages = {INDEX: "Home"} | links(EXAMPLES, EXAMPLES.read_text())
    nav = [{"Home": place(INDEX)}]
    for task, cell in re.findall(r"(?m)^\| (.+?) \| (\[.+) \|$", INDEX.read_text()):
        section = links(INDEX, cell)
        pages |= section
        nav.append({task: [{title: place(file)} for file, title in section.items()]})

    for file, title in pages.items():
        if not place(file):
            sys.exit(f"{file} is not in docs: add it to OUTSIDE in {__file__}")
        page, text = docs / place(file), file.read_text()
        if file.suffix == ".yaml":
            shutil.copy(file, page.parent)
            heading = title[0].upper() + title[1:]
            page.write_text(f"# {heading}\n\nDownload [{file.name}]({file.name}).\n\n```yaml\n{text}```\n")
        else:
            text = re.sub(r"(?<=[^ >])<br />(?=\w)", " ", text)  # The API reference keeps the line breaks of comments.
            page.write_text(convert(relink(file, text, repository)))

    added = {"nav": nav, "extra": {"social": [{"icon": "fontawesome/brands/github", "link": repository}]}}
    Path(folder, "config.yml").write_text((HERE / "config.yml").read_text() + yaml.safe_dump(added))


if __name__ == "__main__":
    main(*sys.argv[1:])
