"""Generates man pages, shell completions and the reference of `dohle` from the output of --help.

`dohle` has one help text for each command, whose layout cli/core/help.cc defines, and it completes itself.
When this file is run with the path of `dohle`, it prints docs/reference/dohle.md.

The broker and the operator use this layout:

    NAME: summary

      NAME command ARGUMENT [--option VALUE]   description
          Indented lines continue the description of this command.
            --option VALUE   An indented option belongs to this command.

      --option VALUE   This option applies to all commands.
"""

import dataclasses
import pathlib
import re
import subprocess
import sys
import textwrap

import architectures

TEMPLATES = pathlib.Path(__file__).resolve().parent / "completions"
# Matches an option. The second group matches if a placeholder for its value follows, as in "-n, --namespace
# NAME".
OPTION = re.compile(r"(?<![\w-])(--?[a-z][a-z-]*)(?=((?:, --[a-z-]+)? [A-Z])?)")


@dataclasses.dataclass
class Entry:
    """Holds a usage line or an option.

    `details` has the indented entries below it. Plain text has no `term`.
    """

    term: str
    description: str
    details: list = dataclasses.field(default_factory=list)


def output(binary, *words):
    """Runs a program of any architecture, and returns its standard output."""
    command = [*architectures.of(binary).emulator, binary, *words]
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


class ToolHelp:
    """Parses the help of `dohle`, or of its command with the words `path`, and of all commands below it."""

    def __init__(self, binary, path=()):
        self.program, self.path = " ".join(["dohle", *path]), path
        summary, usage, *blocks = output(binary, *path, "--help").rstrip().split("\n\n")
        self.summary, self.usage = summary.replace("\n", " "), usage.removeprefix("Usage: ")
        self.paragraphs, self.sections, words = [], {}, []
        # The last block of a command only refers to the top level.
        for block in blocks[:-1] if path else blocks:
            heading, *rows = re.sub(r"\n {3,}", " ", block).split("\n  ")
            if block.startswith(" ") or not rows:
                self.paragraphs.append(block)
            elif heading.startswith("Commands"):
                words += [row.split()[0] for row in rows]
            else:
                self.sections[heading[:-1]] = [Entry(*re.split(r" {3,}", row, maxsplit=1)) for row in rows]
        self.below = [ToolHelp(binary, (*path, word)) for word in dict.fromkeys(words)]
        # A group of commands within a subject has no text of its own.
        self.is_empty = len(path) > 1 and " COMMAND " in self.usage

    def roff(self):
        usage = _roff_entries([Entry(self.usage, self.summary)])
        if self.path:
            lines = [f".SS {_roff(self.program)}", *usage]
        else:
            lines = [".SH SYNOPSIS", *usage, ".SH DESCRIPTION"]
        for text in self.paragraphs:
            body = [_roff(line) for line in text.splitlines()]
            lines += [".PP", ".nf", *body, ".fi"] if text.startswith(" ") else [".PP", *body]
        for heading, entries in self.sections.items():
            lines += ([] if self.path else [f".SH {heading.upper()}"]) + _roff_entries(entries)
        lines += [] if self.path else [".SH COMMANDS"]
        return ([] if self.is_empty else lines) + [line for page in self.below for line in page.roff()]

    def markdown(self):
        blocks = [f"{'#' * min(3, 1 + len(self.path))} {self.program}", _markdown(self.summary)]
        blocks.append(f"```text\n{self.usage}\n```")
        for text in self.paragraphs:
            blocks.append(f"```sh\n{textwrap.dedent(text)}\n```" if text.startswith(" ") else _markdown(text))
        for heading, entries in self.sections.items():
            rows = [f"| `{entry.term}` | {_markdown(entry.description)} |" for entry in entries]
            blocks.append("\n".join([f"| {heading} | Meaning |", "|---|---|", *rows]))
        return "\n\n".join(([] if self.is_empty else blocks) + [page.markdown() for page in self.below])


def _markdown(text):
    """Escapes the characters that have a meaning in Markdown, except within code."""
    return re.sub(r"(`[^`]*`)|[*|\\]|(?<!\w)_", lambda match: match[1] or "\\" + match[0], text)


class Help:
    """Runs a program with --help and parses the output."""

    def __init__(self, binary):
        self.program = pathlib.Path(binary).name
        title, *lines = output(binary, "--help").splitlines()
        self.invocation, self.summary = title.rstrip(".").split(": ", 1)
        self.usages, self.options = [], []
        for line in filter(str.strip, lines):
            self._parse_line(line)

    def _parse_line(self, line):
        term, description = (re.split(r" {2,}", line.strip(), maxsplit=1) + [""])[:2]
        if line.startswith(f"  {self.invocation} "):
            self.usages.append(Entry(term, description))
        elif line.startswith("  -"):
            self.options.append(Entry(term, description))
        elif line.startswith("    ") and self.usages:
            entry = Entry(term, description) if term.startswith("-") else Entry("", line.strip())
            (self.options or self.usages)[-1].details.append(entry)
        else:
            raise SystemExit(
                f"Cannot parse this line of `{self.program} --help`: {line!r}. "
                "packaging/help_text.py describes the expected layout."
            )

    def roff(self):
        options = [".SH OPTIONS", *_roff_entries(self.options)] if self.options else []
        return [".SH SYNOPSIS", *_roff_entries(self.usages), *options]

    def commands(self):
        """Maps each command, such as "/storage/format", to its subcommands and its options.

        The top level is "".
        """
        common = [name for entry in self.options for name, _ in OPTION.findall(entry.term)]
        commands = {"": (set(), set(common))}
        for usage in self.usages:
            command = ""
            for word in (
                re.match(r"( [a-z][a-z-]*)*", usage.term.removeprefix(self.invocation)).group().split()
            ):
                commands[command][0].add(word)
                command += f"/{word}"
                commands.setdefault(command, (set(), set(common)))
            commands[command][1].update(
                name for entry in [usage, *usage.details] for name, _ in OPTION.findall(entry.term)
            )
        return {command: (sorted(words), sorted(options)) for command, (words, options) in commands.items()}

    def value_options(self):
        """Returns the options that take the next word as their value."""
        entries = [*self.options, *self.usages, *(entry for usage in self.usages for entry in usage.details)]
        return sorted({name for entry in entries for name, value in OPTION.findall(entry.term) if value})


def _fill(template, values):
    return re.sub(
        r"@([A-Z_]+)@", lambda match: values[match.group(1)], (TEMPLATES / f"{template}.in").read_text()
    )


def completion(help_text, shell):
    """Returns the completion script for "bash", "zsh" or "fish"."""
    commands = help_text.commands()
    function = "_" + help_text.program.replace("-", "_")
    cases, fish_rules = [], []
    for command, (words, options) in commands.items():
        rule = f"complete -c {help_text.program} -n '{function}_at \"{command}\"'"
        cases.append(f"    {command}:-*) printf '%s\\n' {' '.join(options)} ;;")
        if options:
            fish_rules.append(
                rule + "".join(f" -l {name[2:]}" if name[1] == "-" else f" -s {name[1]}" for name in options)
            )
        if words:
            cases.append(f"    {command}:*) printf '%s\\n' {' '.join(words)} ;;")
            fish_rules.append(f"{rule} -a '{' '.join(words)}'")
    names = [command for command in commands if command]
    values = {
        "PROGRAM": help_text.program,
        "FUNCTION": function,
        "CASES": "\n".join(cases),
        "FISH_RULES": "\n".join(fish_rules),
        "COMMANDS": " ".join(names),
        "COMMAND_PATTERN": " | ".join(names),
        "VALUE_OPTIONS": " ".join(help_text.value_options()),
        "VALUE_OPTION_PATTERN": " | ".join(help_text.value_options()),
    }
    return _fill(shell, {**values, "LOOKUP": _fill("lookup", values).rstrip()})


def _roff(text):
    return "\\&" + text.replace("\\", "\\e").replace("-", "\\-")


def _roff_entries(entries):
    lines = []
    for entry in entries:
        if entry.term:
            # Literal words are bold, and placeholders in capitals are italic.
            term = re.sub(r"[A-Z][A-Z_.]*[A-Z]|[A-Z]", r"\\fI\g<0>\\fB", _roff(entry.term))
            lines += [".TP", f"\\fB{term}\\fR", _roff(entry.description)]
        else:
            lines += [".PP", _roff(entry.description)]
        if entry.details:
            if not entry.description:
                lines[-3:] = [".PP", lines[-2]]
            lines += [".RS", *_roff_entries(entry.details), ".RE"]
    return lines


def man_page(help_text, version, date, files, related):
    """Returns the man page in roff.

    `files` maps paths to descriptions, and `related` names other man pages.
    """
    name = help_text.program.replace("-", "\\-")
    lines = [
        f'.TH {help_text.program.upper()} 1 {date} "Dohle {version}" "Dohle Manual"',
        ".nh",
        ".ad l",
        ".SH NAME",
        f"{name} \\- {help_text.summary}",
        *help_text.roff(),
    ]
    if files:
        lines += [
            ".SH FILES",
            *_roff_entries(Entry(path, description) for path, description in files.items()),
        ]
    lines += [".SH SEE ALSO", ", ".join(f"\\fB{_roff(page)}\\fR(1)" for page in related)]
    return "\n".join(lines) + "\n"


if __name__ == "__main__":
    print(ToolHelp(pathlib.Path(sys.argv[1])).markdown())
    print("\n<!-- `make cli-reference` generates this page from the help texts in cli/. -->")
