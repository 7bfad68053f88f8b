"""Generates man pages and shell completions from the output of a program's --help.

The parser expects the layout that all Dohle programs use:

    NAME: summary

      NAME command ARGUMENT [--option VALUE]   description
          Indented lines continue the description of this command.
            --option VALUE   An indented option belongs to this command.

      --option VALUE   This option applies to all commands.

    Flags: --option VALUE; --another-option
"""

import dataclasses
import pathlib
import re
import subprocess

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


class Help:
    """Runs a program with --help and parses the output."""

    def __init__(self, binary):
        self.program = pathlib.Path(binary).name
        command = [*architectures.of(binary).emulator, binary, "--help"]
        text = subprocess.run(command, check=True, capture_output=True, text=True).stdout
        title, *lines = text.splitlines()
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
        elif line.startswith("Flags: "):
            self.options += [Entry(option, "") for option in line.removeprefix("Flags: ").split("; ")]
        elif line.startswith("    ") and self.usages:
            entry = Entry(term, description) if term.startswith("-") else Entry("", line.strip())
            (self.options or self.usages)[-1].details.append(entry)
        else:
            raise SystemExit(
                f"Cannot parse this line of `{self.program} --help`: {line!r}. "
                "packaging/help_text.py describes the expected layout."
            )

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
    """Returns the completion script for "bash", "zsh", "fish" or "kubectl"."""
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
        ".SH SYNOPSIS",
        *_roff_entries(help_text.usages),
    ]
    if help_text.options:
        lines += [".SH OPTIONS", *_roff_entries(help_text.options)]
    if files:
        lines += [
            ".SH FILES",
            *_roff_entries(Entry(path, description) for path, description in files.items()),
        ]
    lines += [".SH SEE ALSO", ", ".join(f"\\fB{_roff(page)}\\fR(1)" for page in related)]
    return "\n".join(lines) + "\n"
