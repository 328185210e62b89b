"""Prints MSTL's forecasts of daily calls, with which a slow test compares ours (docs/guides/analysts/forecasts.md).

Usage: python3 mstl.py calls.csv > mstl.csv

It needs the package statsforecast. The file has the columns `start` and `calls`, and 27 months or more.
"""

import sys

import pandas as pd
from statsforecast.models import MSTL

HORIZON_DAYS = 84
# MSTL needs two whole years to find a yearly season.
HISTORY_DAYS_MIN = 735
# Origins fall on all weekdays, and span two years if the history allows it.
ORIGIN_STEP_DAYS = 15
ORIGINS_MAX = 49

rows = pd.read_csv(sys.argv[1], parse_dates=["start"])
calls = rows.set_index("start").calls.resample("D").sum()
origins = range(len(calls) - HORIZON_DAYS, HISTORY_DAYS_MIN, -ORIGIN_STEP_DAYS)[:ORIGINS_MAX]

print("origin,calls")
for origin in reversed(origins):
    # MSTL cannot skip a missing day.
    known = calls[:origin].where(calls > 0).interpolate(limit_direction="both")
    forecast = MSTL(season_length=[7, 365]).forecast(known.to_numpy(float), HORIZON_DAYS)["mean"]
    print(calls.index[origin].date(), *forecast.clip(min=0).round(1), sep=",")
