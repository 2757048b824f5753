"""A model of what applications may see in a synced folder. Real nodes must agree with it.

It follows Hughes, Pierce, Arts and Norell, "Mysteries of Dropbox" (ICST 2016). A run is a sequence
of events: atomic writes and deletions. Each event knows which event it replaced. It "overwrites"
that event and all its ancestors. The rules:

1. A read returns the value of an event that the node has not left behind. A node leaves an event
   behind when it shows or makes one that overwrites it, or shows another one after it. So no value
   returns, and none is invented.
2. After STABILIZE (links up, nodes up, no writes), all nodes show the same event for each path. It
   is a head: an event that nothing overwrites.
3. All nodes list the same open conflicts: every other head except deletions. An overwritten value
   may be listed too, possibly without its bytes. That happens if its successor was overwritten
   before it was sent, or after kill -9 during an apply.
4. If a rival of such a head was deleted, the head may be in the history instead, with its bytes.
   So may a head of a path that has had more conflicts than stay open.

Deletions cannot be told apart. A missing file matches any possible deletion, and decides nothing.
"""
import itertools

OPEN_CONFLICTS_OF_A_PATH = 3


class Event:
    """One write (its value) or deletion (value None) of a path."""

    def __init__(self, number, path, node, value, parent):
        self.number, self.path, self.node, self.value = number, path, node, value
        self.parent = parent  # the event that it replaced; None if the path was absent
        self.children = []
        if parent is not None:
            parent.children.append(self)

    def ancestors(self):
        event = self.parent
        while event is not None:
            yield event
            event = event.parent

    def __repr__(self):
        what = "deletes" if self.value is None else f"writes #{self.value}"
        over = "nothing" if self.parent is None else repr(self.parent.value)
        return f"[{self.number}: {self.node} {what} over {over}]"


class Model:
    """Of one folder. Values are numbers that no two writes share."""

    def __init__(self):
        self.numbers = itertools.count()
        self.events = {}  # path -> [Event]
        self.behind = {}  # (node, path) -> events that this node does not show any more
        self.shown = {}  # (node, path) -> the event seen there last
        self.faults = []
        self.needless = 0  # the most overwritten values that were listed for one path

    def possible(self, node, path, value):
        """The events that a read of this value on the node may mean."""
        behind = self.behind.setdefault((node, path), set())
        return [
            event
            for event in self.events.get(path, [])
            if event.value == value and event not in behind
        ]

    def read(self, node, path, value):
        """What the node shows. Returns the event, None where that cannot be told."""
        events = self.possible(node, path, value)
        if value is None:
            return None
        if not events:
            known = [event for event in self.events.get(path, []) if event.value == value]
            what = f"again {known[0]}" if known else f"#{value}, which nobody wrote there"
            self.faults.append(
                f"{node} shows at {path} {what}; last seen there: {self.shown.get((node, path))}"
            )
            return known[0] if known else None
        self.show(node, path, events[0])
        return events[0]

    def show(self, node, path, event):
        behind = self.behind.setdefault((node, path), set())
        behind.update(event.ancestors())
        last = self.shown.get((node, path))
        if last is not None and last is not event:
            behind.add(last)
        self.shown[node, path] = event

    def write(self, node, path, value, replaced):
        """`value` None: a deletion. `replaced`: the value that was there, None for nothing."""
        parent = self.read(node, path, replaced)
        if value is None and replaced is None:
            return
        event = Event(next(self.numbers), path, node, value, parent)
        self.events.setdefault(path, []).append(event)
        self.show(node, path, event)

    def heads(self, path):
        return [event for event in self.events.get(path, []) if not event.children]

    def has_deleted_rival(self, head):
        """Returns whether an event that the head's writer had not seen was deleted."""
        seen = set(head.ancestors())
        return any(
            event.value is None and event.parent not in seen for event in self.events[head.path]
        )

    def stable_faults(self, values, conflicts, history_of, conflicts_ever):
        """Explains why a node's state cannot be final.

        `values` is {path: value or None}, and `conflicts` is {path: set of values}.
        `history_of(path)` returns the set of values whose bytes the history has.
        `conflicts_ever(path)` returns how many conflicts the path has had.
        """
        faults = []
        for path in self.events:
            heads = self.heads(path)
            live = values.get(path)
            if live not in [head.value for head in heads]:
                faults.append(f"{path} shows {live}, which is no head: {heads}")
            wanted = {head.value for head in heads} - {live, None}
            listed = conflicts.get(path, set())
            lost = wanted - listed
            if lost:
                is_crowded = conflicts_ever(path) > OPEN_CONFLICTS_OF_A_PATH
                lost -= {
                    head.value for head in heads if is_crowded or self.has_deleted_rival(head)
                } & history_of(path)
            if lost:
                faults.append(f"{path} shows {live}; lost: {sorted(lost)} of {heads}")
            extra = listed - wanted
            written = {event.value for event in self.events[path]}
            if not extra <= written:
                faults.append(
                    f"{path} shows {live}; listed is what nobody wrote: {extra - written}"
                )
            self.needless = max(self.needless, len(extra))
        for path in conflicts.keys() - self.events.keys():
            faults.append(f"a conflict at {path}, where nobody wrote")
        return faults

    def stabilized(self, nodes, values):
        """From now on every node has left everything behind but this."""
        for path, value in values.items():
            heads = [event for event in self.heads(path) if event.value == value]
            for node in nodes:
                behind = self.behind.setdefault((node, path), set())
                behind.update(event for event in self.events[path] if event not in heads)
                if value is not None:
                    self.shown[node, path] = heads[0]
