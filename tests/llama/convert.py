"""Downloads a small chat model, and writes it to the file that is the only argument, in llama.cpp's format GGUF."""

import json
import sys
from pathlib import Path

import gguf
import numpy as np
from huggingface_hub import hf_hub_download
from numpy.typing import NDArray

MODEL = "HuggingFaceTB/SmolLM2-135M-Instruct"


def download(name: str) -> bytes:
    """Returns one of the model's files."""
    return Path(hf_hub_download(MODEL, name)).read_bytes()


def tensors() -> dict[str, NDArray[np.float32]]:
    """Reads the safetensors file. Its values are bfloat16, which is the upper half of a float32."""
    data = download("model.safetensors")
    start = 8 + int.from_bytes(data[:8], "little")
    found = {}
    for name, tensor in json.loads(data[8:start]).items():
        if name != "__metadata__":
            begin, end = tensor["data_offsets"]
            halves = np.frombuffer(data[start + begin : start + end], "<u2").astype(np.uint32)
            found[name] = (halves << 16).view(np.float32).reshape(tensor["shape"])
    return found


def add_tokenizer(writer: gguf.GGUFWriter) -> None:
    """Adds the vocabulary and the chat template."""
    tokenizer, settings = (json.loads(download(name)) for name in ("tokenizer.json", "tokenizer_config.json"))
    ids = tokenizer["model"]["vocab"]
    tokens, special = sorted(ids, key=ids.get), {it["content"] for it in tokenizer["added_tokens"]}
    writer.add_tokenizer_model("gpt2")
    writer.add_tokenizer_pre("smollm")
    writer.add_token_list(tokens)
    writer.add_token_types([gguf.TokenType.CONTROL if it in special else gguf.TokenType.NORMAL for it in tokens])
    writer.add_token_merges([it if isinstance(it, str) else " ".join(it) for it in tokenizer["model"]["merges"]])
    writer.add_bos_token_id(ids[settings["bos_token"]])
    writer.add_eos_token_id(ids[settings["eos_token"]])
    writer.add_chat_template(settings["chat_template"])


def main() -> None:
    """Converts the model."""
    config, writer = json.loads(download("config.json")), gguf.GGUFWriter(sys.argv[1], "llama")
    heads = {"q_proj": config["num_attention_heads"], "k_proj": config["num_key_value_heads"]}
    writer.add_block_count(config["num_hidden_layers"])
    writer.add_context_length(config["max_position_embeddings"])
    writer.add_embedding_length(config["hidden_size"])
    writer.add_feed_forward_length(config["intermediate_size"])
    writer.add_head_count(heads["q_proj"])
    writer.add_head_count_kv(heads["k_proj"])
    writer.add_rope_freq_base(config["rope_theta"])
    writer.add_layer_norm_rms_eps(config["rms_norm_eps"])
    add_tokenizer(writer)

    names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.LLAMA, config["num_hidden_layers"])
    for name, values in tensors().items():
        # llama.cpp rotates neighbouring rows of a head, and the original rotates its two halves.
        count = heads.get(name.split(".")[-2])
        rows = values.reshape(count, 2, -1, values.shape[1]).swapaxes(1, 2).reshape(values.shape) if count else values
        writer.add_tensor(str(names.get_name(name, [".weight"])), rows)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


if __name__ == "__main__":
    main()
