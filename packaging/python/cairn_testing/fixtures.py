"""The pytest plug-in."""

from collections.abc import Iterator

import pytest

from .node import Node


@pytest.fixture
def cairn() -> Iterator[Node]:
    """An empty cairn node for this test. Clients connect to `cairn.address`."""
    with Node() as node:
        yield node
