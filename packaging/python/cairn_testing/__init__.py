"""A cairn node for tests. The package contains the server, and provides the pytest fixture `cairn`."""

from .node import PROGRAM, Node

__all__ = ["PROGRAM", "Node"]
