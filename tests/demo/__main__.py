# SPDX-License-Identifier: GPL-2.0-or-later
"""Deploys the default profile on three lab nodes, and kills the primary.

The exit code is 0 only if writes resume, no write confirmed by WAIT 1 is lost, and there was no
split-brain.
"""

import argparse
import signal
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from cluster.helpers.setup_cluster import TOKEN  # noqa: E402 - the path must be known first
from demo.play import Demo, deploy  # noqa: E402
from demo.screen import Screen  # noqa: E402
from lab import Lab, LabError  # noqa: E402
from observer import ObserverError  # noqa: E402

NAME = "demo"


def arguments():
    parser = argparse.ArgumentParser(prog="demo", description=__doc__.splitlines()[0])
    parser.add_argument(
        "--install-dir", metavar="DIR", help="DESTDIR of `make install` (default: use the agents installed on the host)"
    )
    parser.add_argument("--keep", action="store_true", help="leave the cluster running")
    return parser.parse_args()


def run(screen, lab, keep):
    """Runs the demo, and returns true if it passed."""
    demo = Demo(screen, deploy(screen, lab))
    passed = demo.play()
    if keep:
        lab.detach()
        demo.print_next_steps()
    return passed


def main():
    options = arguments()
    screen = Screen()
    screen.line()
    try:
        lab = Lab(nodes=3, name=NAME, install_dir=options.install_dir, token=TOKEN)
        try:
            passed = run(screen, lab, options.keep)
        finally:
            lab.down()
    except (LabError, ObserverError) as failure:
        screen.line(f"\ndemo: {failure}")
        return 1
    except KeyboardInterrupt:
        screen.line("\ndemo: interrupted; the lab was removed")
        return 128 + signal.SIGINT
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
