# A reporting line that looks its caller up, and offers a callback when it is closed or busy.
--- { kind: Centre, name: main, zone: America/New_York, country: US }
--- { kind: Schedule, name: office, hours: mon-fri 08:00-18:00 }
--- { kind: Number, name: "+16175550100", route: { flow: intake } }
--- { kind: Queue, name: reports, schedule: office, callback: true, caller_id: "+16175550100", keys: { 1: take-callback }, overflow: [{ after: 2m, do: offer-callback }] }
---
kind: Flow
name: intake
steps:
  - http-lookup: "https://cases.example/open?phone={caller}"
    keep: { case: case.number }
    otherwise: { jump: route }
  - say: { text: "Your open case is {case}." }
  - label: route
    when: { expr: "schedules.office.open && queues.reports.waiting < 5" }
    queue: reports
  - ask: { text: "To be called back, enter a ten-digit number." }
    keep: phone
    digits: 10
    otherwise: { voicemail: { queue: reports } }
  - say: callback-taken
  - callback: { queue: reports, number: { expr: vars.phone, allow: "+1*" } }
    otherwise: { voicemail: { queue: reports } }
