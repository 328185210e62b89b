tests:
  - name: a visitor chooses French
    inbox: website
    inputs: [reply: français]
    expect:
      prompts: ["English: 1. Français : 2.", "Nous cherchons un intervenant."]
      destination: queue chats
  - name: an urgent topic skips the menu
    inbox: website
    message: { form: { Topic: "It is URGENT" } }
    expect: { prompts: [], destination: queue senior-chats }
  - name: a visitor who does not answer is queued
    inbox: website
    expect: { destination: queue chats }
  - name: a caller gets the same menu
    number: "+14165550100"
    inputs: [dtmf: "1"]
    expect:
      prompts: ["English: 1. Français : 2.", "We are finding a counsellor."]
      destination: queue calls
