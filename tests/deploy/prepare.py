"""Makes the images for the tests, which have no way out of their network."""
import subprocess

import project
import images
import podman


def import_debian():
    """Puts a system from debootstrap in the place of Debian's image, so no registry is needed."""
    if project.attempt("podman", "image", "exists", "debian:12").returncode == 0:
        return
    with subprocess.Popen(
        ["tar", "-c", "-C", images.minimal(images.DEBIAN_12), "."], stdout=subprocess.PIPE
    ) as tar:
        subprocess.run(
            ["podman", "import", "--quiet", "-", "debian:12"], stdin=tar.stdout, check=True
        )


if __name__ == "__main__":
    podman.configure()
    podman.remove_all()  # of a run that was killed
    import_debian()
    podman.podman("pull", f"docker-archive:{project.IMAGE_FILE}")
    for target in ("balancer", "web"):
        podman.build(project.DEPLOY / "compose", f"syncline-{target}", f"--target={target}")
    here = project.ROOT / "tests" / "deploy"
    podman.build(here, project.WORDPRESS_IMAGE, f"--file={here / 'wordpress.Dockerfile'}")
    podman.podman("image", "prune", "--force")
