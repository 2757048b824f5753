"""Makes the images for the tests, which have no way out of their network."""
import subprocess

import project
import images
import podman


def import_debian(image, release):
    """Puts a system from debootstrap in the place of Debian's image, so no registry is needed."""
    if project.attempt("podman", "image", "exists", image).returncode == 0:
        return
    with subprocess.Popen(
        ["tar", "-c", "-C", images.minimal(release), "."], stdout=subprocess.PIPE
    ) as tar:
        subprocess.run(["podman", "import", "--quiet", "-", image], stdin=tar.stdout, check=True)


if __name__ == "__main__":
    podman.configure()
    podman.remove_all()  # of a run that was killed
    import_debian("debian:12", images.DEBIAN_12)  # for wordpress.Dockerfile
    import_debian("debian:13", images.DEBIAN_13)
    podman.podman("pull", f"docker-archive:{project.IMAGE_FILE}")
    for target in ("balancer", "web"):
        podman.build(project.DEPLOY / "compose", f"syncline-{target}", f"--target={target}")
    here = project.ROOT / "tests" / "deploy"
    podman.build(here, project.WORDPRESS_IMAGE, f"--file={here / 'wordpress.Dockerfile'}")
    podman.podman("image", "prune", "--force")
