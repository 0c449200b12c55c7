# SPDX-License-Identifier: GPL-2.0-or-later
"""A Celery application. When it is run as a script, it is the producer."""

from celery import Celery

from records import NAME, produce, record

app = Celery("celery_app")
app.config_from_object("settings")
app.conf.update(task_default_queue=NAME, control_exchange=NAME)


@app.task(name="work")
def work(job):
    record("done", job)


if __name__ == "__main__":
    produce(work.delay)
