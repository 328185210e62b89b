# The outbound campaign of the demo centre. It needs a history database and the simulated carrier.
kind: Campaign
name: renewals
title: Contract renewals
mode: progressive
compliance: uk
queue: support
caller_id: "+442079460001"
abandon_prompt: who-called
opt_out_key: 9
# The demo calls only simulated people, so it works at any hour. It finishes without waiting for retries.
hours: [Mon-Sun 0:00-24:00]
attempts_max: 1
---
kind: Prompt
name: who-called
title: Who called you
text: "This was a call from the Cordboard demo, on 0 2 0, 7 9 4 6, 0 0 0 1. To stop these calls, press 9."
