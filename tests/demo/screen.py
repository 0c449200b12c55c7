# SPDX-License-Identifier: GPL-2.0-or-later
"""Formats the output of the demo, in the same way for a terminal and for a log file."""

import threading
import time
from contextlib import contextmanager

WIDTH = 76
DOT_INTERVAL = 1.0


class Screen:
    """Prints aligned lines on standard output."""

    @staticmethod
    def line(text=""):
        print(text, flush=True)

    def block(self, text):
        """Prints the output of another program, indented."""
        for line in text.splitlines():
            self.line(f"    {line}".rstrip())

    @contextmanager
    def step(self, label, text):
        """Prints a line for a step, with a dot for every second and the duration at the end."""
        head = f"  {label:<9} {text} "
        print(head, end="", flush=True)
        began, ended = time.monotonic(), threading.Event()
        dots = []
        runner = threading.Thread(target=self._dots, args=(WIDTH - len(head), ended, dots), daemon=True)
        runner.start()
        try:
            yield
        except BaseException:
            ended.set()
            runner.join()
            print(" aborted", flush=True)
            raise
        ended.set()
        runner.join()
        room = WIDTH - len(head) - len(dots)
        print(f"{'':{room}}{time.monotonic() - began:6.1f} s", flush=True)

    @staticmethod
    def _dots(room, ended, dots):
        while len(dots) < room and not ended.wait(DOT_INTERVAL):
            dots.append(".")
            print(".", end="", flush=True)
