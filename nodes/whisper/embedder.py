"""Computes sentence embeddings with an ONNX model, for matching intents by meaning."""

import shutil
from pathlib import Path

import numpy as np
import onnxruntime
from huggingface_hub import snapshot_download
from model_conversion import ModelError
from tokenizers import Tokenizer

MODEL_FILES = ["onnx/model.onnx", "tokenizer.json"]
TOKENS_MAX = 128
# The vocabularies of BERT and MPNet, from which the English models derive. Multilingual ones are much larger.
ENGLISH_VOCABULARY_SIZES = {30522, 30527}


class Embedder:
    """A Sentence Transformers model with mean pooling."""

    def __init__(self, model: str) -> None:
        """Loads a model from a folder or the Hugging Face Hub. A downloaded model needs no network."""
        folder = Path(model) if Path(model).is_dir() else _download(model)
        if missing := [name for name in MODEL_FILES if not (folder / name).is_file()]:
            raise ModelError(f"it lacks {', '.join(missing)}")
        self._folder = folder
        self._tokenizer = Tokenizer.from_file(str(folder / "tokenizer.json"))
        self._tokenizer.enable_truncation(TOKENS_MAX)
        self._tokenizer.enable_padding()
        # An empty list means that the model may know any language.
        self.languages = ["en"] if self._tokenizer.get_vocab_size() in ENGLISH_VOCABULARY_SIZES else []
        options = onnxruntime.SessionOptions()
        options.intra_op_num_threads = 1
        self._session = onnxruntime.InferenceSession(folder / "onnx/model.onnx", options)

    def export(self, folder: Path) -> None:
        """Copies the model's files to a folder, from which another instance can load them."""
        for name in MODEL_FILES:
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(self._folder / name, folder / name)

    def embed(self, texts: list[str]) -> list[list[float]]:
        """Returns a vector of length 1 for each text."""
        encodings = self._tokenizer.encode_batch(texts)
        ids = np.array([encoding.ids for encoding in encodings], np.int64)
        mask = np.array([encoding.attention_mask for encoding in encodings], np.int64)
        inputs = {"input_ids": ids, "attention_mask": mask, "token_type_ids": np.zeros_like(ids)}
        tokens = self._session.run(None, {it.name: inputs[it.name] for it in self._session.get_inputs()})[0]
        sums = (tokens * mask[:, :, None]).sum(axis=1)
        vectors: list[list[float]] = (sums / np.linalg.norm(sums, axis=1, keepdims=True)).round(5).tolist()
        return vectors


def _download(model: str) -> Path:
    try:
        cached = Path(snapshot_download(model, allow_patterns=MODEL_FILES, local_files_only=True))
        if all((cached / name).is_file() for name in MODEL_FILES):
            return cached
    except (OSError, ValueError):
        pass
    try:
        return Path(snapshot_download(model, allow_patterns=MODEL_FILES))
    except Exception as error:
        raise ModelError(f"it is not a folder, and downloading it from the Hugging Face Hub failed: {error}") from error
