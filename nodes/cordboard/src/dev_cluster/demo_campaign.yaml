# The outbound campaign of the demo centre. It needs a history database and the simulated carrier.
kind: Campaign
name: renewals
title: Contract renewals
mode: progressive
queue: support
caller_id: "+442079460001"
# The demo works at any hour, and finishes without waiting for retries.
hours: [Mon-Sun 0:00-24:00]
attempts_max: 1
