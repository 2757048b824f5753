"""Times to give to `restore --at` and `rewind --to`."""
import datetime
import time

_GAP_S = 0.005


def mark():
    """Returns a time in RFC 3339 that lies between the caller's earlier and later changes.

    Nodes date changes in milliseconds, and a time selects the state after the changes of its
    millisecond. A plain reading of the clock could therefore select the caller's next write.
    """
    time.sleep(_GAP_S)
    now = datetime.datetime.now(datetime.timezone.utc).isoformat()
    time.sleep(_GAP_S)
    return now
