"""Measures speech menus with Banking77 and CLINC150 through `cordctl flow test`, beside a nearest-neighbour baseline.

DATA is a folder with `train.csv` and `test.csv` from github.com/PolyAI-LDN/task-specific-datasets (banking_data), and
`data_full.json` from github.com/clinc/oos-eval. The cluster's workers must use the same embeddings service. Nothing is
applied to the cluster.

A seed splits each data set's intents into two halves. The matcher's constants were chosen on the tuning half. The exit
status is 1 if a target of docs/guides/ivr/speech-intents.md is missed.
"""

import argparse
import collections
import csv
import dataclasses
import json
import random
import re
import shlex
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

SPLIT_SEED = 67
TRAINING_SENTENCES = 35
TEST_SENTENCES = 25
KEYWORDS = 5
# A menu is tested with this many requests for other intents of its data set, and as many of CLINC's out-of-scope set.
UNCOVERED_SENTENCES = 100
# The baseline's thresholds are set on further sentences: 15 of each intent, and this many of each uncovered kind.
BASELINE_UNCOVERED_SENTENCES = 30
WRONG_MAX = 0.02
OFFERED_MAX = 0.15
# The targets for menus with this many examples of each intent.
TARGET_EXAMPLES, END_RIGHT_MIN, OTHER_ROUTED_MAX = 20, 0.92, 0.10

COVERED, OTHER_INTENT, OUT_OF_SCOPE = "covered", "other intent", "out of scope"
COLUMNS = ["routed", "misrouted", "end right", "other offered", "other routed", "oos offered"]


@dataclasses.dataclass
class Sentence:
    """A caller's request. Only a covered one has an intent."""

    text: str
    kind: str
    intent: str = ""


@dataclasses.dataclass
class Intent:
    """The sentences of one intent of a data set."""

    training: list[str]
    test: list[str]


# The intent that a sentence is given, or "", and whether it is routed without a confirmation.
Result = tuple[str, bool]


def load(folder: Path, half: str) -> tuple[dict[str, dict[str, Intent]], list[str]]:
    """Returns one half of each data set's intents, and the out-of-scope sentences of that half."""

    def read_csv(name: str) -> list[list[str]]:
        with (folder / name).open(newline="", encoding="utf-8") as file:
            return list(csv.reader(file))[1:]

    def select(training: list[list[str]], test: list[list[str]]) -> dict[str, Intent]:
        names = sorted({name for _, name in training})
        random.Random(SPLIT_SEED).shuffle(names)
        middle, rng = len(names) // 2, random.Random(1)

        def sample(rows: list[list[str]], name: str, count: int) -> list[str]:
            texts = [" ".join(text.split()) for text, intent in rows if intent == name]
            return rng.sample(texts, min(count, len(texts)))

        return {
            words(name).replace(" ", "-"): Intent(
                sample(training, name, TRAINING_SENTENCES), sample(test, name, TEST_SENTENCES)
            )
            for name in (names[:middle] if half == "tuning" else names[middle:])
            # An intent with one of these names is Cordboard's built-in yes or no.
            if name not in ("yes", "no")
        }

    clinc = json.loads((folder / "data_full.json").read_text(encoding="utf-8"))
    out_of_scope = clinc["oos_train"] + clinc["oos_val"] if half == "tuning" else clinc["oos_test"]
    data_sets = {
        "Banking77": select(read_csv("train.csv"), read_csv("test.csv")),
        "CLINC150": select(clinc["train"], clinc["test"]),
    }
    return data_sets, [text for text, _ in out_of_scope]


def words(text: str) -> str:
    """Returns a text in lower case and without punctuation."""
    return " ".join(re.findall("[a-z0-9]+", text.lower()))


def keywords(name: str, intents: dict[str, Intent]) -> list[str]:
    """Returns the intent's name, and the words that are most typical of its sentences."""
    spread = collections.Counter(word for it in intents.values() for word in set(words(" ".join(it.training)).split()))
    counts = collections.Counter(word for text in intents[name].training for word in set(words(text).split()))
    typical = sorted(counts, key=lambda word: (-counts[word] * np.log(len(intents) / spread[word]) ** 2, word))
    return [words(name), *[word for word in typical if len(word) > 3][: KEYWORDS - 1]]


def build_menu(names: list[str], intents: dict[str, Intent], examples: int) -> dict[str, list[str]]:
    """Returns each intent's phrases, which are keywords if `examples` is 0. A menu can have a phrase only once."""
    owners: dict[str, tuple[str, str]] = {}
    for name in names:
        for phrase in intents[name].training[:examples] if examples else keywords(name, intents):
            owners.setdefault(words(phrase), (name, phrase))
    return {name: [phrase for owner, phrase in owners.values() if owner == name] for name in names}


def run_cordctl(cordctl: str, menu: dict[str, list[str]], sentences: list[Sentence]) -> tuple[str, list[Result]]:
    """Returns whether Cordboard used the meaning, and its result for each sentence."""
    intents = {name: {"phrases": phrases, "hang-up": True} for name, phrases in menu.items() if phrases}
    flow = {"kind": "Flow", "name": "evaluation", "steps": [{"ask": "welcome", "intents": intents}]}
    with tempfile.TemporaryDirectory() as folder:
        flow_file, sentence_file = Path(folder, "flow.yaml"), Path(folder, "sentences.csv")
        flow_file.write_text(json.dumps(flow, ensure_ascii=False), encoding="utf-8")
        with sentence_file.open("w", newline="", encoding="utf-8") as file:
            csv.writer(file).writerows([("text", "intent"), *((it.text, it.intent) for it in sentences)])
        arguments = ["flow", "test", "evaluation", str(sentence_file), "-f", str(flow_file), "-o", "json"]
        process = subprocess.run([*shlex.split(cordctl), *arguments], capture_output=True, text=True, check=False)
    if process.returncode != 0:
        sys.exit(process.stderr)
    report = json.loads(process.stdout)
    return report["meaning"], [(it["intent"] or "", it["action"] == "routed") for it in report["results"]]


class NearestNeighbours:
    """Gives a sentence the intent of its most similar phrase, if the similarity and its margin are high enough."""

    def __init__(self, url: str, model: str) -> None:
        """Uses an OpenAI-compatible embeddings service."""
        self._url, self._model = url.rstrip("/") + "/v1/embeddings", model
        self._vectors: dict[str, list[float]] = {}

    def run(self, menu: dict[str, list[str]], tuning: list[Sentence], sentences: list[Sentence]) -> list[Result]:
        """Chooses the thresholds that route the most `tuning` sentences within the targets, and applies them."""
        intents, scores, margins = self._rank(menu, tuning)
        is_covered = np.array([it.kind == COVERED for it in tuning])
        is_right = np.array([intent == it.intent for intent, it in zip(intents, tuning, strict=True)])
        score_min = np.quantile(scores[~is_covered], 1 - OFFERED_MAX, method="higher")
        wrong_margins = np.sort(margins[is_covered & ~is_right & (scores > score_min)])[::-1]
        allowed = int(WRONG_MAX * is_covered.sum())
        margin_min = wrong_margins[allowed] if len(wrong_margins) > allowed else -1

        ranked = zip(*self._rank(menu, sentences), strict=True)
        return [(name, margin > margin_min) if score > score_min else ("", False) for name, score, margin in ranked]

    def _rank(
        self, menu: dict[str, list[str]], sentences: list[Sentence]
    ) -> tuple[list[str], NDArray[np.float64], NDArray[np.float64]]:
        names, said = [name for name in menu if menu[name]], self._embed([it.text for it in sentences])
        scores = np.stack([(said @ self._embed(menu[name]).T).max(axis=1) for name in names], axis=1)
        ordered = np.sort(scores, axis=1)
        return [names[index] for index in scores.argmax(axis=1)], ordered[:, -1], ordered[:, -1] - ordered[:, -2]

    def _embed(self, texts: list[str]) -> NDArray[np.float64]:
        missing = sorted(set(texts) - self._vectors.keys(), key=len)
        for start in range(0, len(missing), 8):
            batch = missing[start : start + 8]
            body = json.dumps({"model": self._model, "input": batch}).encode()
            request = urllib.request.Request(self._url, body, {"Content-Type": "application/json"})
            with urllib.request.urlopen(request) as response:
                self._vectors.update(zip(batch, (it["embedding"] for it in json.load(response)["data"]), strict=True))
        vectors = np.array([self._vectors[text] for text in texts])
        unit_vectors: NDArray[np.float64] = vectors / np.linalg.norm(vectors, axis=1, keepdims=True)
        return unit_vectors


def shares(rows: list[tuple[Sentence, Result]]) -> dict[str, float]:
    """Returns the figures of COLUMNS."""
    covered, other, out_of_scope = (
        [(intent, is_routed, intent == it.intent) for it, (intent, is_routed) in rows if it.kind == kind]
        for kind in (COVERED, OTHER_INTENT, OUT_OF_SCOPE)
    )
    figures = [
        [is_routed and is_right for _, is_routed, is_right in covered],
        [is_routed and not is_right for _, is_routed, is_right in covered],
        [is_right for _, _, is_right in covered],
        [intent != "" for intent, _, _ in other],
        [is_routed for _, is_routed, _ in other],
        [intent != "" for intent, _, _ in out_of_scope],
    ]
    return {column: float(np.mean(values)) for column, values in zip(COLUMNS, figures, strict=True)}


def evaluate(
    options: argparse.Namespace, baseline: NearestNeighbours, intents: dict[str, Intent], oos: list[str], examples: int
) -> dict[str, dict[str, float]]:
    """Returns the figures of Cordboard and of the baseline for random menus."""
    rng = random.Random(options.seed)
    rows: dict[str, list[tuple[Sentence, Result]]] = collections.defaultdict(list)
    for _ in range(options.menus):
        names = rng.sample(sorted(intents), options.intents)
        menu = build_menu(names, intents, examples)
        sentences = [Sentence(text, COVERED, name) for name in names for text in intents[name].test]
        tuning = [Sentence(text, COVERED, name) for name in names for text in intents[name].training[20:]]
        others = [text for name in sorted(intents.keys() - set(names)) for text in intents[name].test]
        for kind, texts in ((OTHER_INTENT, others), (OUT_OF_SCOPE, oos)):
            chosen = [
                Sentence(it, kind) for it in rng.sample(texts, UNCOVERED_SENTENCES + BASELINE_UNCOVERED_SENTENCES)
            ]
            sentences += chosen[:UNCOVERED_SENTENCES]
            tuning += chosen[UNCOVERED_SENTENCES:]

        meaning, results = run_cordctl(options.cordctl, menu, sentences)
        rows["Cordboard" if meaning == "used" else "phrases only"] += zip(sentences, results, strict=True)
        rows["baseline"] += zip(sentences, baseline.run(menu, tuning, sentences), strict=True)
    return {matcher: shares(it) for matcher, it in rows.items()}


def missed_targets(figures: dict[str, dict[str, float]], examples: int) -> list[str]:
    """Names the targets that Cordboard misses. A call ends right if its intent is taken or offered first."""
    if examples != TARGET_EXAMPLES or "Cordboard" not in figures:
        return []
    ours = figures["Cordboard"]
    targets = {
        "end right": ours["end right"] >= END_RIGHT_MIN,
        "misrouted": ours["misrouted"] <= WRONG_MAX,
        "other routed": ours["other routed"] <= OTHER_ROUTED_MAX,
    }
    return [name for name, is_met in targets.items() if not is_met]


def main() -> None:
    """Prints a line for each data set, number of examples and matcher."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path, metavar="DATA")
    parser.add_argument("--cordctl", default="cordctl", help="the command, with the options that select a cluster")
    parser.add_argument("--embeddings-url", default="http://127.0.0.1:8178", help="the baseline's service")
    parser.add_argument("--embeddings-model", default="text-embedding-3-small")
    parser.add_argument("--half", choices=["tuning", "held-out"], default="tuning")
    parser.add_argument("--menus", type=int, default=20, help="random menus for each line")
    parser.add_argument("--intents", type=int, default=10, help="intents in each menu, at least 2")
    parser.add_argument("--examples", type=int, nargs="+", default=[20, 5, 0], help="up to 20; 0 means keywords")
    parser.add_argument("--seed", type=int, default=0)
    options = parser.parse_args()

    data_sets, out_of_scope = load(options.data, options.half)
    baseline, missed = NearestNeighbours(options.embeddings_url, options.embeddings_model), []
    print(f"{'':36}", *(f"{column:>13}" for column in COLUMNS))
    for data_set, intents in data_sets.items():
        for examples in options.examples:
            menus = f"{data_set}, {examples or 'keywords'}"
            figures = evaluate(options, baseline, intents, out_of_scope, examples)
            for matcher, row in figures.items():
                print(f"{menus:22} {matcher:13}", *(f"{row[column]:13.1%}" for column in COLUMNS), flush=True)
            missed += [f"{menus}: {target}" for target in missed_targets(figures, examples)]
    if missed:
        sys.exit("Missed targets: " + "; ".join(missed))


if __name__ == "__main__":
    main()
