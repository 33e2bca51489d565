"""Copies a tree with boto3 and its default settings: boto3_copy.py URL upload|download BUCKET/PREFIX DIRECTORY."""

import sys
from pathlib import Path

import boto3


def main(url, direction, place, directory):
    client = boto3.client("s3", endpoint_url=url)
    bucket, prefix = place.split("/", 1)
    tree = Path(directory)
    if direction == "upload":
        for path in tree.rglob("*"):
            if path.is_file():
                client.upload_file(str(path), bucket, f"{prefix}/{path.relative_to(tree)}")
        return
    pages = client.get_paginator("list_objects_v2").paginate(
        Bucket=bucket, Prefix=f"{prefix}/", PaginationConfig={"PageSize": 5})
    for page in pages:
        for entry in page["Contents"]:
            path = tree / entry["Key"].removeprefix(f"{prefix}/")
            path.parent.mkdir(parents=True, exist_ok=True)
            client.download_file(bucket, entry["Key"], str(path))


if __name__ == "__main__":
    main(*sys.argv[1:])
