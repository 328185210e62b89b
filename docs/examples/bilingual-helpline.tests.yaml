tests:
  - name: a silent caller gets English
    number: "+15055550100"
    expect: { destination: queue helpline }
  - name: a Spanish speaker on a break counts
    number: "+15055550100"
    staffing: { helpline: { not_ready: 1, skills: { spanish: 80 } } }
    inputs: [dtmf: "2"]
    expect: { destination: queue helpline }
  - name: ready agents without Spanish do not count
    number: "+15055550100"
    staffing: { helpline: { ready: 3, skills: {} } }
    inputs: [dtmf: "2"]
    expect:
      prompts: [welcome, "For English, press 1. Para español, marque 2.", "Nadie puede atenderle en este momento.", leave-message, beep]
      destination: voicemail helpline
  - name: a blocked caller hears nothing
    number: "+15055550100"
    caller: "505 555 0199"
    expect: { prompts: [], destination: hang-up }
  - name: a voicemail becomes work
    inbox: messages
    expect: { destination: queue call-backs }
  - name: the survey takes a score
    flow: survey
    inputs: [dtmf: "4"]
    expect: { destination: hang-up }
