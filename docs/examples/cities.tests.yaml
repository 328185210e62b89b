tests:
  - name: the agent sees the city before the caller
    number: "+4930555000"
    caller: "030 1234567"
    expect:
      variables: { caller-name: "Berlin +49301234567" }
      destination: queue dispatch
  - name: Hamburg is still served by the old system
    number: "+4940555000"
    expect: { destination: "sip sip:7000@192.0.2.40" }
