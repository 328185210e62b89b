tests:
  - name: a known caller hears their case
    number: "+16175550100"
    caller: "+16175550142"
    inputs: [lookup: { case: "7714" }]
    expect: { prompts: ["Your open case is 7714."], destination: queue reports }
  - name: an anonymous caller at night is called back
    number: "+16175550100"
    at: 2030-03-06 23:00
    inputs: [lookup: {}, dtmf: "6175550177"]
    expect: { destination: callback reports }
  - name: a long queue offers a callback
    number: "+16175550100"
    staffing: { reports: { talking: 2, waiting: 5 } }
    inputs: [lookup: {}, dtmf: "6175550177"]
    expect: { destination: callback reports }
  - name: a premium-rate number is not called
    number: "+16175550100"
    closed: [office]
    inputs: [lookup: {}, dtmf: "9005550177"]
    expect: { destination: voicemail reports, failed_steps: true }
