"""The phones' codecs, none of which is Cordboard's: libopus, and FFmpeg for G.711 and G.722."""

import ctypes
import subprocess
from dataclasses import dataclass

import numpy as np
from voices import RATE, Audio, Voice

PACKET_MS = 20
FRAME = RATE * PACKET_MS // 1_000

# From opus_defines.h. The settings are those of a browser that has been told of loss.
OPUS_APPLICATION_VOIP = 2048
OPUS_SET_BITRATE, OPUS_SET_INBAND_FEC, OPUS_SET_PACKET_LOSS_PERC = 4002, 4012, 4014
OPUS_BITS_PER_SECOND = 32_000
OPUS_PACKET_BYTES_MAX = 1_275

libopus = ctypes.CDLL("libopus.so.0")
libopus.opus_encoder_create.restype = libopus.opus_decoder_create.restype = ctypes.c_void_p


@dataclass(frozen=True)
class Codec:
    """A codec as SDP and RTP name it."""

    rtpmap: str
    payload_type: int
    clock_rate: int


PCMU = Codec("PCMU/8000", 0, 8_000)
G722 = Codec("G722/8000", 9, 8_000)
OPUS = Codec("opus/48000/2", 111, 48_000)


def encode(codec: Codec, voice: Voice, fec_percent: int = 0) -> list[bytes]:
    """Return the payloads of a voice. Opus protects them against this loss."""
    if codec == OPUS:
        return encode_opus(voice.at(codec.clock_rate), fec_percent)
    rate, name = (16_000, "g722") if codec == G722 else (RATE, "mulaw")
    encoded = ffmpeg(["-f", "s16le", "-ar", str(rate), "-i", "-", "-f", name], voice.at(rate).tobytes())
    return [encoded[start : start + FRAME] for start in range(0, len(encoded), FRAME)]


def decode(codec: Codec, payloads: list[bytes | None]) -> Audio:
    """Play payloads at 8 kHz, and conceal those that are missing."""
    if codec == OPUS:
        return decode_opus(payloads)
    assert codec == PCMU, "no listener uses another codec"
    encoded = b"".join((payload or b"").ljust(FRAME, b"\xff") for payload in payloads)
    audio = np.frombuffer(ffmpeg(["-f", "mulaw", "-ar", str(RATE), "-i", "-", "-f", "s16le"], encoded), np.int16).copy()
    for number, payload in enumerate(payloads):
        if payload is None and number >= 2:
            repeat_pitch(audio, number * FRAME)
    return audio


def repeat_pitch(audio: Audio, start: int) -> None:
    """Fill a frame with the pitch period before it, at a falling volume, as a simple phone does."""
    past = audio[start - 2 * FRAME : start].astype(float)

    def similarity(period: int) -> float:
        earlier = past[-FRAME - period : -period]
        return float(past[-FRAME:] @ earlier / np.sqrt(earlier @ earlier + 1))

    period = max(range(40, 121), key=similarity)
    audio[start : start + FRAME] = np.resize(past[-period:], FRAME) * np.linspace(1, 0.7, FRAME)


def encode_opus(audio: Audio, fec_percent: int) -> list[bytes]:
    """Encode audio at 48 kHz."""
    encoder = ctypes.c_void_p(libopus.opus_encoder_create(OPUS.clock_rate, 1, OPUS_APPLICATION_VOIP, None))
    libopus.opus_encoder_ctl(encoder, OPUS_SET_BITRATE, OPUS_BITS_PER_SECOND)
    libopus.opus_encoder_ctl(encoder, OPUS_SET_INBAND_FEC, int(fec_percent > 0))
    libopus.opus_encoder_ctl(encoder, OPUS_SET_PACKET_LOSS_PERC, fec_percent)

    out, payloads = ctypes.create_string_buffer(OPUS_PACKET_BYTES_MAX), []
    for frame in audio.reshape(-1, OPUS.clock_rate * PACKET_MS // 1_000):
        length = libopus.opus_encode(encoder, frame.tobytes(), len(frame), out, len(out))
        payloads.append(out.raw[:length])
    libopus.opus_encoder_destroy(encoder)
    return payloads


def decode_opus(payloads: list[bytes | None]) -> Audio:
    """Decode at 8 kHz, with forward error correction."""
    decoder = ctypes.c_void_p(libopus.opus_decoder_create(RATE, 1, None))
    out, frames = ctypes.create_string_buffer(2 * FRAME), []
    for payload, following in zip(payloads, [*payloads[1:], None], strict=True):
        data = payload or following
        libopus.opus_decode(decoder, data, len(data or b""), out, FRAME, int(payload is None))
        frames.append(out.raw)
    libopus.opus_decoder_destroy(decoder)
    return np.frombuffer(b"".join(frames), np.int16)


def ffmpeg(arguments: list[str], data: bytes) -> bytes:
    """Convert data."""
    command = ["ffmpeg", "-loglevel", "error", *arguments, "-"]
    return subprocess.run(command, input=data, stdout=subprocess.PIPE, check=True).stdout
