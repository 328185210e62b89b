"""Downloads a Whisper model and converts its safetensors weights to CTranslate2's format.

CTranslate2's own converter needs PyTorch, which is far larger than everything else here.
"""

import hashlib
import json
import shutil
import sys
import tempfile
from pathlib import Path
from typing import Any

import numpy as np
from ctranslate2.specs import WhisperSpec
from huggingface_hub import snapshot_download
from safetensors import SafetensorError
from safetensors.numpy import load_file
from tokenizers import Tokenizer

# The files that faster-whisper reads beside the converted weights.
COPIED_FILES = ["tokenizer.json", "preprocessor_config.json"]
SOURCE_FILES = ["model.safetensors", "config.json", "generation_config.json", *COPIED_FILES]
# Seconds between two timestamp tokens.
TIMESTAMP_STEP = 0.02


class ModelError(Exception):
    """The model cannot be downloaded or converted."""


def prepare_model(model: str, cache: Path) -> Path:
    """Returns a folder with the model in CTranslate2's format. A model that is in the cache needs no network."""
    source = Path(model)
    if (source / "model.bin").is_file():
        return source
    identity = model
    if source.is_dir():
        _check_files(source)
        identity = f"{source.resolve()} {(source / 'model.safetensors').stat().st_mtime_ns}"
    converted = cache / f"{source.name}-{hashlib.sha256(identity.encode()).hexdigest()[:12]}"
    if converted.is_dir():
        return converted
    if not source.is_dir():
        source = _download(model)
    print(f"Converting {model} to 8-bit weights", file=sys.stderr)
    cache.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=cache) as temporary:
        output = Path(temporary, "model")
        output.mkdir()
        try:
            _convert(source, output)
        except (KeyError, TypeError, ValueError, SafetensorError) as error:
            raise ModelError(f"it is not a Whisper model with float32 or float16 weights ({error!r})") from error
        # Another process may have converted the same model in the meantime.
        if not converted.is_dir():
            output.rename(converted)
    return converted


def _download(model: str) -> Path:
    try:
        source = Path(snapshot_download(model, allow_patterns=SOURCE_FILES))
    except Exception as error:
        raise ModelError(f"it is not a folder, and downloading it from the Hugging Face Hub failed: {error}") from error
    _check_files(source)
    return source


def _check_files(source: Path) -> None:
    if missing := [name for name in SOURCE_FILES if not (source / name).is_file()]:
        raise ModelError(f"it lacks {', '.join(missing)}")


def _convert(source: Path, output: Path) -> None:
    config = json.loads((source / "config.json").read_bytes())
    generation = json.loads((source / "generation_config.json").read_bytes())
    spec = WhisperSpec(
        config["encoder_layers"],
        config["encoder_attention_heads"],
        config["decoder_layers"],
        config["decoder_attention_heads"],
    )
    Weights(load_file(source / "model.safetensors")).fill(spec)
    spec.config.suppress_ids = generation.get("suppress_tokens") or []
    spec.config.suppress_ids_begin = generation.get("begin_suppress_tokens") or []
    spec.config.lang_ids = sorted(generation.get("lang_to_id", {}).values())
    spec.config.alignment_heads = generation.get("alignment_heads") or []

    ids = Tokenizer.from_file(str(source / "tokenizer.json")).get_vocab()
    tokens = sorted(ids, key=ids.get)
    # Older tokenizer files leave out the timestamp tokens, which come last.
    tokens += [f"<|{step * TIMESTAMP_STEP:.2f}|>" for step in range(config["vocab_size"] - len(tokens))]
    spec.register_vocabulary(tokens[: config["vocab_size"]])

    spec.validate()
    spec.optimize(quantization="int8")
    spec.save(str(output))
    for name in COPIED_FILES:
        shutil.copyfile(source / name, output / name)


class Weights:
    """A model's tensors, under the names that the Transformers library gives them."""

    def __init__(self, tensors: dict[str, np.ndarray]) -> None:
        """Wraps the contents of a safetensors file."""
        self._tensors = tensors

    def fill(self, spec: WhisperSpec) -> None:
        """Copies every tensor to its place in the specification."""
        self._linear(spec.encoder.conv1, "encoder.conv1")
        self._linear(spec.encoder.conv2, "encoder.conv2")
        # The output projection shares the token embeddings.
        spec.decoder.embeddings.weight = spec.decoder.projection.weight = self._get("decoder.embed_tokens.weight")
        for stack, side in ((spec.encoder, "encoder"), (spec.decoder, "decoder")):
            stack.position_encodings.encodings = self._get(f"{side}.embed_positions.weight")
            self._layer_norm(stack.layer_norm, f"{side}.layer_norm")
            for index, layer in enumerate(stack.layer):
                name = f"{side}.layers.{index}"
                self._attention(layer.self_attention, f"{name}.self_attn", [["q", "k", "v"], ["out"]])
                if side == "decoder":
                    self._attention(layer.attention, f"{name}.encoder_attn", [["q"], ["k", "v"], ["out"]])
                self._layer_norm(layer.ffn.layer_norm, f"{name}.final_layer_norm")
                self._linear(layer.ffn.linear_0, f"{name}.fc1")
                self._linear(layer.ffn.linear_1, f"{name}.fc2")

    def _get(self, name: str) -> np.ndarray:
        return self._tensors[f"model.{name}"].astype(np.float32, copy=False)

    def _attention(self, spec: Any, name: str, groups: list[list[str]]) -> None:
        """Fills an attention block, in which CTranslate2 computes each group of projections as one."""
        self._layer_norm(spec.layer_norm, f"{name}_layer_norm")
        for linear, group in zip(spec.linear, groups, strict=True):
            self._linear(linear, *(f"{name}.{projection}_proj" for projection in group))

    def _linear(self, spec: Any, *names: str) -> None:
        spec.weight = np.concatenate([self._get(f"{name}.weight") for name in names])
        spec.bias = np.concatenate([self._bias(name) for name in names])

    def _bias(self, name: str) -> np.ndarray:
        # Whisper's key projections have no bias.
        if name.endswith(".k_proj"):
            return np.zeros(len(self._get(f"{name}.weight")), np.float32)
        return self._get(f"{name}.bias")

    def _layer_norm(self, spec: Any, name: str) -> None:
        spec.gamma = self._get(f"{name}.weight")
        spec.beta = self._get(f"{name}.bias")
