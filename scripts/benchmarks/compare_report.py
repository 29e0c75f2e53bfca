"""The tables and the chart of `scripts/bench compare`."""

import statistics

Run = dict[str, float]
Runs = dict[str, list[Run]]  # by system

HEADERS = {
    "mb_per_second": "MB/s",
    "cpu_per_gb": "Server CPU (s/GB)",
    "memory": "Memory per node (MiB)",
    "server_cores": "Server cores",
    "client_cores": "Client cores",
    "busy_cores": "Busy cores",
    "ack_p50": "Ack p50 (ms)",
    "ack_p99": "Ack p99 (ms)",
    "delivery_p50": "Delivery p50 (ms)",
    "delivery_p99": "Delivery p99 (ms)",
    "ack_max": "Longest wait (ms)",
    "sync_max": "Longest bare sync (ms)",
}
PANELS = [
    ("write", "mb_per_second", "Writes in MB/s (higher is better)"),
    ("latency", "delivery_p99", "Delivery p99 in ms (lower is better)"),
    ("read", "mb_per_second", "Catch-up reads in MB/s (higher is better)"),
    ("failover", "ack_max", "Failover in ms (lower is better)"),
]


def rounded(value: float) -> str:
    return f"{value:,.{0 if value >= 10 else 1 if value >= 2 else 2}f}"


def spread(runs: list[Run], figure: str) -> tuple[float, float, float]:
    values = [run[figure] for run in runs]
    return statistics.median(values), min(values), max(values)


def table(results: Runs, figures: tuple[str, ...]) -> str:
    """Medians with their range. Cores only explain a limit, and have none."""

    def cell(runs: list[Run], figure: str) -> str:
        median, low, high = map(rounded, spread(runs, figure))
        return median if figure.endswith("_cores") else f"{median} ({low}\N{EN DASH}{high})"

    rows = [
        ["System", *(HEADERS[figure] for figure in figures)],
        ["---", *["--:"] * len(figures)],
        *([system, *(cell(runs, figure) for figure in figures)] for system, runs in results.items()),
    ]
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def chart(results: dict[str, Runs]) -> str:
    parts = [
        '<svg xmlns="http://www.w3.org/2000/svg" width="900" height="320" font-family="sans-serif" font-size="13">',
        '<rect width="900" height="320" fill="white"/>',
        (
            '<text x="10" y="308" fill="#555">Medians, with a line for the range. '
            "Light bars acknowledge records before they are on disk.</text>"
        ),
    ]
    for panel, (load, figure, title) in enumerate(PANELS):
        left, top = 10 + 450 * (panel % 2), 22 + 170 * (panel // 2)
        scale = 270 / max(run[figure] for runs in results[load].values() for run in runs)
        parts.append(f'<text x="{left}" y="{top}" font-weight="bold">{title}</text>')
        for row, (system, runs) in enumerate(results[load].items()):
            (median, low, high), x, y = spread(runs, figure), left + 100, top + 12 + 24 * row
            colour = "#3b8fd6" if system == "cairn" else "#8a939e" if "fsync" in system else "#d5d9de"
            parts.append(
                f'<text x="{left}" y="{y + 14}">{system}</text><rect x="{x}" y="{y}" width="{median * scale:.1f}" '
                f'height="18" fill="{colour}"/>'
                f'<path d="M{x + low * scale:.1f} {y + 9}H{x + high * scale:.1f}" stroke="black"/>'
                f'<text x="{x + high * scale + 6:.0f}" y="{y + 14}">{rounded(median)}</text>'
            )
    return "\n".join([*parts, "</svg>\n"])
