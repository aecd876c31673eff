"""The `peerscope-verify` command: checks a trace against users' invariants."""

import argparse
import os
import sys
import traceback
import warnings
from contextlib import redirect_stdout

from . import _native, _serve, _trace

EPILOG = """\
exit status:
  0  no violations or errors
  1  violations or errors
  2  invalid arguments, an unreadable trace, or an invariant that could not be evaluated
  3  with --strict: no errors, but a trace is incomplete or the check has coverage gaps"""


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="peerscope-verify",
        description="Check a trace against your own invariants and the built-in detectors.",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("trace", metavar="TRACE", help="a trace file or a folder of runs")
    add("invariants", metavar="INVARIANT", nargs="+", help="a .sql file, or a .py file with check_NAME functions")
    add("--format", choices=_native.Checker.formats(), default="text", help="select the output format")
    add("--all", action="store_true", help="list every occurrence as a separate finding")
    add("-v", "--verbose", action="store_true", help="show all witnesses and coverage gaps")
    add("--no-detectors", action="store_true", help="skip the built-in detectors")
    add("--strict", action="store_true", help="exit with status 3 if the check is incomplete")
    add("--save", metavar="PATH", help="save violations for the viewer: NAME.findings.json, or a folder")
    add("--settings", metavar="FILE", help="read this file instead of the nearest peerscope.toml, or `none`")
    return parser


def _allow_imports(invariants: list[str]) -> None:
    """Like a script, an invariant can import the modules next to it."""
    sys.path += [os.path.dirname(os.path.abspath(path)) for path in invariants if path.endswith(".py")]


def main() -> int:
    match sys.argv[1:]:
        case ["--serve", settings, *invariants]:
            _allow_imports(invariants)
            return _serve.serve(settings, invariants)
    args = _parser().parse_intermixed_args()
    # The report lists the damage.
    warnings.simplefilter("ignore", _trace.TraceWarning)
    _allow_imports(args.invariants)
    try:
        trace = _trace.open(args.trace, settings=args.settings)
        with redirect_stdout(sys.stderr):
            report = trace.check(*args.invariants, detectors=not args.no_detectors)
        if args.save:
            report.save(args.save)
        _print(report.render(args.format, all=args.all, verbose=args.verbose, strict=args.strict))
    except (_native.Error, OSError) as error:
        print(f"peerscope-verify: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130
    except BaseException:
        # A bug or a sys.exit() in an invariant must not look like a verdict.
        traceback.print_exc()
        return 2
    return report.exit_status or (3 if args.strict and not report.complete else 0)


def _print(text: str) -> None:
    try:
        print(text, end="", flush=True)
    except BrokenPipeError:
        # Python flushes again at exit.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
