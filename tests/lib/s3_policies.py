"""Builds and stores the policies of buckets."""

import json

POLICY = {"policy": ""}


def statement(effect, who, actions, resources, **condition):
    """`who` is * or the name of a key. Actions and resources are separated by blanks, and lack their prefixes."""
    return {"Effect": effect, "Principal": {"AWS": who if who == "*" else f"arn:aws:iam:::user/{who}"},
            "Action": [f"s3:{action}" for action in actions.split()],
            "Resource": [f"arn:aws:s3:::{resource}" for resource in resources.split()], "Condition": condition}


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements}).encode()


def set_policy(client, bucket, *statements):
    client.expect(204, "PUT", bucket, policy(*statements), query=POLICY)
