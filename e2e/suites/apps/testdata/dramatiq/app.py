"""A Dramatiq worker with its Prometheus middleware. With RATE, it sends that many jobs a second instead."""

import os
import random
import sys
import time

import dramatiq
from dramatiq import cli
from dramatiq.brokers.redis import RedisBroker
from dramatiq.middleware.prometheus import Prometheus

broker = RedisBroker(host=os.environ["REDIS_HOST"])
broker.add_middleware(Prometheus())
dramatiq.set_broker(broker)


@dramatiq.actor
def send_mail():
    time.sleep(random.uniform(0.01, 0.03))
    if os.environ.get("FAULT") == "fail" and random.random() < float(os.environ["SHARE"]):
        raise RuntimeError("no such column")


if __name__ == "__main__":
    while "RATE" in os.environ:
        time.sleep(random.expovariate(float(os.environ["RATE"])))
        send_mail.send()
    sys.exit(cli.main(cli.make_argument_parser().parse_args(["app", "--processes=1"])))
