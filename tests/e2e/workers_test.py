"""The recipe for Celery in cli/manual/barrier.md, with a view of Django that queues the job."""
import subprocess

import e2e_case
import needs
from farm import manual

PYTHON = "/usr/bin/python3"  # the one that sees the distribution's packages

SETTINGS = """
import os, sys, django
from django.conf import settings
web_folder, worker_folder, temporary = sys.argv[1:]
settings.configure(MEDIA_ROOT=web_folder, FILE_UPLOAD_TEMP_DIR=temporary, ROOT_URLCONF=__name__,
                   ALLOWED_HOSTS=["*"], SECRET_KEY="test")
django.setup()
"""

# The job runs at once, so it always starts before the request has ended.
UPLOADS = """
from django.core.files.uploadedfile import SimpleUploadedFile
from django.test import Client
from django.urls import path
app.conf.update(task_always_eager=True, task_eager_propagates=True)

@app.task
def resize(name):
    print(os.path.getsize(f"{worker_folder}/{name}"))

urlpatterns = [path("", upload_photo)]
for size in (1000, 4000000):
    Client().post("/", {"photo": SimpleUploadedFile("a.jpg", os.urandom(size))})
"""


class Workers(e2e_case.ClusterTest):
    nodes = 2

    def test_a_job_on_another_server_finds_small_and_large_uploads(self):
        has_modules = (
            subprocess.run([PYTHON, "-c", "import celery, django"], capture_output=True).returncode
            == 0
        )
        needs.that(has_modules, "python3-celery and python3-django")
        web, worker = self.farm.nodes
        recipe = "".join(manual.blocks("cli/manual/barrier.md", "Celery")).replace(
            ":7441", f":{worker.http_port}"
        )
        done = subprocess.run(
            [
                PYTHON,
                "-c",
                SETTINGS + recipe + UPLOADS,
                web.folder,
                worker.folder,
                self.farm.directory,
            ],
            capture_output=True,
            text=True,
            timeout=self.deadline(90),
        )
        self.assertEqual(["1000", "4000000"], done.stdout.split(), done.stderr)


if __name__ == "__main__":
    e2e_case.main()
