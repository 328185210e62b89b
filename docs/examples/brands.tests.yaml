tests:
  - name: each number has its greeting and queue
    number: "+442079460002"
    expect: { prompts: ["Thank you for calling Copper Kitchen."], destination: queue kitchen }
  - name: a trade customer is labelled
    number: "+442079460001"
    caller: "07700 900123"
    expect:
      variables: { label: "Green Garden trade: +447700900123" }
      destination: queue garden
