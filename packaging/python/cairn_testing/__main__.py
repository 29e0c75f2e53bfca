"""The `cairn` command of the package."""

import os
import sys

from .node import PROGRAM


def main() -> None:
    os.execv(PROGRAM, ["cairn", *sys.argv[1:]])


if __name__ == "__main__":
    main()
