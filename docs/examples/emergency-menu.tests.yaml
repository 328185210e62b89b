tests:
  - name: the switch sends every call to the other site
    number: "+13125550100"
    switches: [evacuation]
    expect: { prompts: [], destination: number +13125550911 }
  - name: nobody reaches the menu if the other site does not answer
    number: "+13125550100"
    switches: [evacuation]
    inputs: [no-answer]
    expect: { prompts: [sorry], destination: hang-up }
  - name: Thanksgiving is a holiday
    number: "+13125550100"
    at: 2030-11-28 10:00
    expect: { prompts: ["Today is a holiday.", closed], destination: hang-up }
  - name: a night is no holiday
    number: "+13125550100"
    at: 2030-11-27 22:00
    expect: { prompts: [closed], destination: hang-up }
  - name: a half day does not open a Sunday
    number: "+13125550100"
    at: 2028-12-24 11:00
    expect: { destination: hang-up }
  - name: a full queue has its own message
    number: "+13125550100"
    staffing: { claims: { talking: 1, waiting: 3 } }
    inputs: [dtmf: "1"]
    expect: { prompts: ["For claims, press 1. For roadside help, press 2.", all-busy], destination: hang-up }
  - name: roadside help falls back to claims
    number: "+13125550100"
    inputs: [dtmf: "2", no-answer]
    expect: { destination: queue claims }
