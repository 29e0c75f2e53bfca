"""Chooses rows of a table so that every two values of different columns meet in a row."""

import itertools
import random


def pairs_of(row):
    return set(itertools.combinations(row.items(), 2))


def covering_rows(columns, seed):
    chance = random.Random(seed)
    rows = [dict(zip(columns, values)) for values in itertools.product(*columns.values())]
    candidates = [(row, pairs_of(row)) for row in chance.sample(rows, len(rows))]
    missing = set().union(*(pairs for _, pairs in candidates))
    chosen = []
    while missing:
        row, pairs = max(candidates, key=lambda candidate: len(candidate[1] & missing))
        chosen.append(row)
        missing -= pairs
    return chosen
