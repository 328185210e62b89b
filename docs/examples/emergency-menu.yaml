# A menu with an emergency switch, a holiday message, and a fallback of its own for each option.
--- { kind: Centre, name: main, zone: America/Chicago, country: US }
--- { kind: Switch, name: evacuation, title: The building is evacuated }
--- { kind: Calendar, name: holidays, dates: { 4th thu of nov: closed, last mon of may: closed, 24 Dec: 08:00-12:00 } }
--- { kind: Schedule, name: office, hours: mon-fri 08:00-17:00, calendars: holidays }
--- { kind: Number, name: "+13125550100", route: { flow: front } }
--- { kind: Queue, name: claims, waiting_max: 3 }
---
kind: Flow
name: front
steps:
  - when: { switch: evacuation }
    number: "+13125550911"
    otherwise: { hang-up: sorry }
  - when: { closed: office }
    flow: closed
  - ask: { text: "For claims, press 1. For roadside help, press 2." }
    keys:
      1: { jump: claims }
      2: { jump: roadside }
    otherwise: { jump: claims }
  - label: claims
    queue: claims
    otherwise: { hang-up: all-busy }
  - label: roadside
    number: "+13125550177"
    ring: 20s
    otherwise: { queue: claims }
---
kind: Flow
name: closed
steps:
  - when: { holiday: office }
    say: { text: "Today is a holiday." }
  - hang-up: closed
