"""Follows the README and the manual literally, on servers of containers.py."""
import containers
from farm.manual import REAL_TOKEN, TOKEN, blocks, shows, steps  # noqa: F401


def write_files(page, heading, server):
    """Each code block of the section is a file, and begins with its path in a comment."""
    for block in blocks(page, heading):
        server.write(block.splitlines()[0].split()[-1], block)


class Reader:
    """Somebody who types the steps into these servers, and pastes the token."""

    def __init__(self, servers):
        self.servers, self.token = servers, TOKEN

    def follow(self, steps):
        """Returns all output."""
        return "".join(
            self._type(server, command, expected)
            for name, command, expected in steps
            for server in self._named(name)
        )

    def _named(self, name):
        servers = [s for s in self.servers if s.name.startswith("web" if name == "each" else name)]
        assert servers, f"there is no server {name}"
        return servers

    def _type(self, server, command, expected):
        run = server.install if command.startswith("apt install") else server.run
        output = run(command.replace(TOKEN, self.token))
        if command == "syncline status":  # a test types faster than servers report to each other
            containers.wait_until(lambda: shows(run(command), expected), lambda: run(command), 10)
            return output
        assert shows(output, expected), f"{command}: expected {expected}, got:\n{output}"
        if token := REAL_TOKEN.search(output):
            self.token = token[0]
        return output
