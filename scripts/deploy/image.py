"""Writes Syncline's container image as one archive. Needs no daemon, no registry and no root.

    image.py PROGRAMS NOTICES OUT.tar

PROGRAMS is the directory with syncline and synclined, and NOTICES the one with the licences of what
is built into them.

The image holds the two programs and their libraries, and no shell. All of that is below
/opt/syncline, with its own loader, so that it can be copied into any other image.
"""
import gzip
import hashlib
import io
import json
import pathlib
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
PREFIX = "opt/syncline"
USER = 33  # www-data in Debian's, PHP's and WordPress's images
MOST_BYTES = 20 << 20
SECOND = 1000_000_000
SETTINGS = {
    "User": f"{USER}:{USER}",
    "Env": [f"PATH=/{PREFIX}/bin", "SYNCLINE_HOME=/data/home", "SYNCLINE_FOLDER=/data/uploads"],
    "Entrypoint": ["syncline"],
    "Cmd": ["run"],
    "Volumes": {"/data": {}},
    "ExposedPorts": {"7440/udp": {}},
    "Healthcheck": {
        "Test": ["CMD", "syncline", "ready"],
        "Interval": 5 * SECOND,
        "Timeout": 5 * SECOND,
        "StartPeriod": 3600 * SECOND,
        "Retries": 3,
    },
}


def output(*command):
    return subprocess.check_output(command, text=True).strip()


def copy(source, target):
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, target)


def add_programs(programs, tree):
    """Copies the programs with their libraries, and the licences of both."""
    prefix = tree / PREFIX
    (prefix / "bin").mkdir(parents=True)
    copy(ROOT / "LICENSE", prefix / "licences/syncline")
    libraries = set()
    for name in ("syncline", "synclined"):
        program = prefix / "bin" / name
        output("strip", "-o", program, programs / name)
        loader = pathlib.Path(output("patchelf", "--print-interpreter", program))
        libraries |= {loader, *map(pathlib.Path, re.findall(r"=> (/\S+)", output("ldd", program)))}
        output("patchelf", "--set-interpreter", f"/{PREFIX}/lib/{loader.name}", program)
        # Unlike RUNPATH, RPATH also holds for the libraries that a library needs.
        output("patchelf", "--force-rpath", "--set-rpath", f"/{PREFIX}/lib", program)
    for library in libraries:
        copy(library, prefix / "lib" / library.name)
        (prefix / "lib" / library.name).chmod(0o755)
        package = output("dpkg-query", "--search", f"*{library}").split(":")[0]
        copy(f"/usr/share/doc/{package}/copyright", prefix / "licences" / package)


def add_system_files(tree):
    for name in ("etc", "data"):
        (tree / name).mkdir()
    (tree / "etc/passwd").write_text(f"root:x:0:0::/:/none\nwww-data:x:{USER}:{USER}::/:/none\n")
    (tree / "etc/group").write_text(f"root:x:0:\nwww-data:x:{USER}:\n")


def layer_of(tree):
    """Returns a tar file that depends on neither the time nor the user of the build."""

    def neutral(entry):
        entry.uid = entry.gid = USER if entry.name == "data" else 0
        entry.uname = entry.gname = ""
        entry.mtime, entry.mode = 0, 0o755 if entry.mode & 0o100 else 0o644
        return entry

    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for top in sorted(tree.iterdir()):
            archive.add(top, top.name, filter=neutral)
    return packed.getvalue()


def write_archive(path, name, tree, settings):
    """Writes an OCI layout with one layer. Its manifest.json makes it a Docker archive as well."""
    files = {}

    def digest(data):
        return "sha256:" + hashlib.sha256(data).hexdigest()

    def place(described):
        return "blobs/" + described["digest"].replace(":", "/")

    def blob(kind, data):
        described = {
            "mediaType": f"application/vnd.oci.image.{kind}",
            "digest": digest(data),
            "size": len(data),
        }
        files[place(described)] = data
        return described

    def encoded(value):
        return json.dumps(value).encode()

    plain = layer_of(tree)
    layer = blob("layer.v1.tar+gzip", gzip.compress(plain, compresslevel=6, mtime=0))
    config = blob(
        "config.v1+json",
        encoded(
            {
                "architecture": output("dpkg", "--print-architecture"),
                "os": "linux",
                "config": settings,
                "created": "1970-01-01T00:00:00Z",
                "history": [{"created": "1970-01-01T00:00:00Z"}],
                "rootfs": {"type": "layers", "diff_ids": [digest(plain)]},
            }
        ),
    )
    manifest = blob(
        "manifest.v1+json",
        encoded(
            {
                "schemaVersion": 2,
                "mediaType": "application/vnd.oci.image.manifest.v1+json",
                "config": config,
                "layers": [layer],
            }
        ),
    )
    manifest["annotations"] = {
        "org.opencontainers.image.ref.name": name,
        "io.containerd.image.name": name,
    }
    files["oci-layout"] = encoded({"imageLayoutVersion": "1.0.0"})
    files["index.json"] = encoded({"schemaVersion": 2, "manifests": [manifest]})
    files["manifest.json"] = encoded(
        [{"Config": place(config), "RepoTags": [name], "Layers": [place(layer)]}]
    )
    with tarfile.open(path, "w") as archive:
        for file, data in files.items():
            entry = tarfile.TarInfo(file)
            entry.size = len(data)
            archive.addfile(entry, io.BytesIO(data))


def main(programs, notices, path):
    with tempfile.TemporaryDirectory() as directory:
        tree = pathlib.Path(directory)
        add_programs(programs, tree)
        shutil.copytree(notices, tree / PREFIX / "licences", dirs_exist_ok=True)
        add_system_files(tree)
        write_archive(path, "localhost/syncline:latest", tree, SETTINGS)
    if path.stat().st_size > MOST_BYTES:
        sys.exit(f"{path} is larger than {MOST_BYTES >> 20} MiB; see which library has grown")


if __name__ == "__main__":
    main(*map(pathlib.Path, sys.argv[1:]))
