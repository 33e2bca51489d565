"""Builds and stores lifecycle rules."""

LIFECYCLE = {"lifecycle": ""}
PAST = "<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration>"


def after_days(days):
    return f"<Expiration><Days>{days}</Days></Expiration>"


def rule(conditions, actions, status="Enabled"):
    return f"<Rule><Filter>{conditions}</Filter><Status>{status}</Status>{actions}</Rule>"


def set_rules(client, bucket, *rules, expected=200):
    body = f"<LifecycleConfiguration>{''.join(rules)}</LifecycleConfiguration>".encode()
    return client.expect(expected, "PUT", bucket, body, query=LIFECYCLE)
