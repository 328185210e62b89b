# A helpline in two languages. It queues a caller only if somebody who speaks their language is logged in.
# Otherwise it takes a message, which agents are offered like an e-mail.
--- { kind: Centre, name: main, zone: America/Denver, country: US, language: en }
--- { kind: Skill, name: spanish }
--- { kind: Caller, name: blocked, numbers: ["+15055550199"], refuse: true }
--- { kind: Number, name: "+15055550100", route: { flow: welcome } }
--- { kind: Queue, name: helpline, voicemail_inbox: messages, after_talk: survey, recording: always }
--- { kind: Queue, name: call-backs, channel: email }
--- { kind: Inbox, name: messages, type: voicemail, route: { queue: call-backs } }
---
kind: Flow
name: welcome
steps:
  - ask: [welcome, { text: "For English, press 1. Para español, marque 2." }]
    tries: 2
    keys:
      1: { jump: route }
      2: { jump: spanish }
    otherwise: { jump: route }
  - label: spanish
    set: { language: es, skills: { spanish: 50 } }
  - label: route
    when: { expr: "queues.helpline.logged_in > 0" }
    queue: helpline
  - say: { text: { en: "Nobody can answer just now.", es: "Nadie puede atenderle en este momento." } }
  - voicemail: { queue: helpline }
---
kind: Flow
name: survey
steps:
  - ask: { text: { en: "Rate this call from 1 to 5.", es: "Califique esta llamada del 1 al 5." } }
    csat: 5
