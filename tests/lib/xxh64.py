"""XXH64, which names the trusted.gfid2path xattrs (docs/internals/on-disk-format.md)."""

_P1, _P2, _P3, _P4, _P5 = (
    0x9E3779B185EBCA87, 0xC2B2AE3D27D4EB4F, 0x165667B19E3779F9, 0x85EBCA77C2B2AE63,
    0x27D4EB2F165667C5,
)  # fmt: skip
_MASK = (1 << 64) - 1


def _rotl(x, bits):
    return ((x << bits) | (x >> (64 - bits))) & _MASK


def _round(acc, word):
    return _rotl((acc + word * _P2) & _MASK, 31) * _P1 & _MASK


def _bulk(data):
    """The state after all whole 32-byte stripes."""
    lanes = [(_P1 + _P2) & _MASK, _P2, 0, -_P1 & _MASK]
    for offset in range(0, len(data) - 31, 32):
        for lane in range(4):
            at = offset + 8 * lane
            lanes[lane] = _round(lanes[lane], int.from_bytes(data[at : at + 8], "little"))
    state = sum(_rotl(lane, bits) for lane, bits in zip(lanes, (1, 7, 12, 18))) & _MASK
    for lane in lanes:
        state = ((state ^ _round(0, lane)) * _P1 + _P4) & _MASK
    return state


def xxh64(data):
    """The 64-bit hash of `data` with seed 0."""
    state = (_bulk(data) if len(data) >= 32 else _P5) + len(data) & _MASK
    tail = data[len(data) // 32 * 32 :]
    while len(tail) >= 8:
        state ^= _round(0, int.from_bytes(tail[:8], "little"))
        state = (_rotl(state, 27) * _P1 + _P4) & _MASK
        tail = tail[8:]
    if len(tail) >= 4:
        state ^= int.from_bytes(tail[:4], "little") * _P1 & _MASK
        state = (_rotl(state, 23) * _P2 + _P3) & _MASK
        tail = tail[4:]
    for byte in tail:
        state = _rotl(state ^ byte * _P5 & _MASK, 11) * _P1 & _MASK
    state = (state ^ state >> 33) * _P2 & _MASK
    state = (state ^ state >> 29) * _P3 & _MASK
    return state ^ state >> 32
