# One flow for the calls and chats of a Canadian helpline. A chat that waits is escalated in three steps.
--- { kind: Centre, name: main, zone: America/Toronto, country: CA, language: en-CA }
--- { kind: Skill, name: french }
--- { kind: RoutingProfile, name: counsellor, queues: [calls, chats] }
--- { kind: Number, name: "+14165550100", route: { flow: start } }
--- { kind: Inbox, name: website, type: chat, origins: ["https://help.example"], route: { flow: start, queue: chats }, chat: { questions: [Topic] } }
--- { kind: Queue, name: calls, strategy: round-robin }
--- { kind: Queue, name: senior-chats, channel: chat }
---
kind: Queue
name: chats
channel: chat
overflow:
  - { after: 2m, do: { priority: 3 } }
  - { after: 5m, do: { relax: { french: 20 } } }
  - { after: 10m, do: { add-queue: senior-chats } }
---
kind: Flow
name: start
steps:
  - when: { expr: "channel == 'chat' && has(form.Topic) && form.Topic.lowerAscii().contains('urgent')" }
    queue: senior-chats
  - ask: { text: "English: 1. Français : 2." }
    keys:
      1: { jump: route }
      2: { jump: french }
    buttons: { 1: English, 2: Français }
    otherwise: { jump: route }
  - label: french
    set: { language: fr-CA, skills: { french: 60 } }
  - label: route
    say: { text: { en: "We are finding a counsellor.", fr-CA: "Nous cherchons un intervenant." } }
  - queue: { expr: "channel == 'voice' ? 'calls' : 'chats'" }
