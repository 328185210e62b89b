"""Counts the word errors of a transcript. Numbers are compared digit by digit, however they are written."""

import re

CARDINALS = (
    "zero one two three four five six seven eight nine ten eleven twelve thirteen fourteen fifteen sixteen "
    "seventeen eighteen nineteen"
)
ORDINALS = (
    "zeroth first second third fourth fifth sixth seventh eighth ninth tenth eleventh twelfth thirteenth fourteenth "
    "fifteenth sixteenth seventeenth eighteenth nineteenth"
)
TENS = "twenty thirty forty fifty sixty seventy eighty ninety"
NUMBERS = (
    {word: value for names in (CARDINALS, ORDINALS) for value, word in enumerate(names.split())}
    | {word: 20 + 10 * index for index, word in enumerate(TENS.split())}
    | {"oh": 0, "twentieth": 20, "thirtieth": 30}
)
MULTIPLIERS = {"hundred": 100, "thousand": 1000}


def words(text: str) -> list[str]:
    """Returns the words in lower case, with each digit of a number as a word. Number words must be English."""
    text = re.sub(r"(?<=\d)(st|nd|rd|th)\b|['\u2019]", "", text.lower().replace("\u0451", "\u0435"))
    items: list[str | int] = []
    for word in re.findall(r"\d|[^\W\d]+", text):
        last = items[-1] if items and isinstance(items[-1], int) else 0
        value = NUMBERS.get(word)
        if last and word in MULTIPLIERS:
            items[-1] = last * MULTIPLIERS[word]
        elif value and last > 10 and last % 10 ** len(str(value)) == 0:
            # The word fills the zeros of the number before it, as in "twenty seven".
            items[-1] = last + value
        else:
            items.append(word if value is None else value)
    return [word for item in items for word in (str(item) if isinstance(item, int) else [item])]


def count_errors(reference: str, transcript: str) -> int:
    """Returns the number of substituted, inserted and deleted words."""
    heard = words(transcript)
    distances = list(range(len(heard) + 1))
    for said in words(reference):
        previous, distances = distances, [distances[0] + 1]
        for index, word in enumerate(heard):
            distances.append(min(previous[index] + (word != said), previous[index + 1] + 1, distances[index] + 1))
    return distances[-1]
