"""The headers and requests of object lock."""

import time

WITH_LOCK = {"x-amz-bucket-object-lock-enabled": "true"}
BYPASS = {"x-amz-bypass-governance-retention": "true"}


def date_in(seconds, fraction=".000"):
    return time.strftime(f"%Y-%m-%dT%H:%M:%S{fraction}Z", time.gmtime(time.time() + seconds))


def locked(mode="COMPLIANCE", seconds=86400):
    """The headers of an upload with a retention."""
    return {"x-amz-object-lock-mode": mode, "x-amz-object-lock-retain-until-date": date_in(seconds)}


def set_retention(client, path, version, mode, date, headers=None):
    """Returns the Reply. Without a mode, it removes the retention."""
    body = f"<Mode>{mode}</Mode><RetainUntilDate>{date}</RetainUntilDate>" if mode else ""
    return client.request("PUT", path, f"<Retention>{body}</Retention>".encode(),
                          query={"retention": "", "versionId": version}, headers=headers)


def set_hold(client, path, version, status):
    return client.request("PUT", path, f"<LegalHold><Status>{status}</Status></LegalHold>".encode(),
                          query={"legal-hold": "", "versionId": version})


def set_default(client, bucket, retention):
    body = ("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>"
            f"<Rule><DefaultRetention>{retention}</DefaultRetention></Rule></ObjectLockConfiguration>")
    return client.request("PUT", bucket, body.encode(), query={"object-lock": ""})
