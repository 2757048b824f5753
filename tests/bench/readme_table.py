"""The README's table: a few rows, and the programs that a web farm would use instead."""
import os
import pathlib
import subprocess

import report

COLUMNS = {
    "syncline": "Syncline",
    "rsync+ssh": "rsync over ssh",
    "rsync": "rsync daemon",
    "syncthing": "Syncthing",
}
WORK = {
    "upload": "an upload of 64 KiB",
    "album-3": "300 photos, three servers",
    "share-photos": "100 photos, five servers at 100 Mbit/s",
    "small": "10,000 small files",
    "file": "one file of 1 GiB",
    "insert": "an insertion into it",
}


def cell(results, contestant):
    """A contestant that failed in any run has no median."""
    if contestant in results.reasons:
        return "failed"
    if (p50_ms := results.median(contestant, "p50_ms")) is not None:
        return report.seconds(p50_ms / 1000)
    return report.seconds(results.median(contestant, "s"))


def commit():
    return (
        subprocess.run(
            ["git", "describe", "--always", "--dirty"],
            cwd=pathlib.Path(__file__).parent,
            capture_output=True,
            text=True,
        ).stdout.strip()
        or "unknown"
    )


def processor():
    lines = pathlib.Path("/proc/cpuinfo").read_text().splitlines()
    names = [line.partition(":")[2].strip() for line in lines if line.startswith("model name")]
    return names[0] if names else os.uname().machine


def markdown_of(all_results, runs):
    lines = ["| | " + " | ".join(COLUMNS.values()) + " |", "|---" * (1 + len(COLUMNS)) + "|"]
    for results in all_results:
        cells = " | ".join(cell(results, contestant) for contestant in COLUMNS)
        lines.append(f"| {WORK[results.row.name]} | {cells} |")
    lines.append(
        f"\nMedians of {runs}, commit {commit()}, {os.cpu_count()} cores of an {processor()}."
    )
    return "\n".join(lines)
