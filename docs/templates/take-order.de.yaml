# The template "Take an order", which docs/guides/ivr/ivr-templates.md describes.
# Replace the lookup's URL and the queue `support` with your own.
kind: Flow
name: take-order
title: Take an order
agent-request: { queue: support }
steps:
  - set: { language: de }
  - say: take-order-welcome
  - ask: take-order-ask-address
    keep: address
    type: text
    tries: 2
  - label: product
    ask: take-order-ask-product
    keep: product
    type: choice
    choices:
      - { value: stilles Wasser, synonyms: [ still ] }
      - { value: Sprudelwasser, synonyms: [ Sprudel, Mineralwasser ] }
      - { value: Apfelsaft, synonyms: [ Saft ] }
    keypad-prompt: take-order-product-keys
    otherwise: { jump: agent }
  - ask: take-order-ask-quantity
    keep: quantity
    digits: 1-2
    speech: true
    always-confirm: true
    keypad-prompt: take-order-quantity-keys
    otherwise: { jump: agent }
  - label: day
    ask: take-order-ask-delivery-day
    keep: day
    type: date
    dates: future
    keypad-prompt: take-order-day-keys
    otherwise: { jump: agent }
  - say: [ take-order-your-order, { name: product }, take-order-quantity-is, { number: quantity }, take-order-delivery-is, { date: day } ]
  - ask: take-order-confirm-order
    keys: { 1: { jump: place }, 2: { jump: product } }
    intents: { yes: { jump: place }, no: { jump: product } }
    otherwise: { jump: agent }
  - label: place
    say: one-moment
  - http-lookup: https://shop.example.com/orders
    method: POST
    send: { caller: caller, address: address, product: product, quantity: quantity, day: day }
    keep: { status: status, order: order, total: total }
    within: 5s
    otherwise: { jump: failed }
  - when: { kept: { status: ordered } }
    jump: ordered
  - when: { kept: { status: taken } }
    jump: taken
  - when: { kept: { status: sold-out } }
    jump: sold-out
  - label: failed
    say: take-order-order-failed
  - label: agent
    queue: support
  - hang-up: { prompt: too-many }
  - label: ordered
    say: take-order-ordered
  - say: [ take-order-order-number-is, { digits: order }, take-order-total-is, { money: total } ]
    otherwise: { jump: goodbye }
  - label: goodbye
    hang-up: { prompt: take-order-farewell }
  - label: taken
    say: take-order-day-taken
  - jump: day
  - label: sold-out
    say: take-order-sold-out
  - jump: product
---
kind: Prompt
name: take-order-welcome
text:
  de: Vielen Dank für Ihren Anruf.
---
kind: Prompt
name: take-order-ask-address
text:
  de: Ich kann Ihre Bestellung aufnehmen. An welche Adresse sollen wir liefern?
---
kind: Prompt
name: take-order-ask-product
text:
  de: "Was möchten Sie bestellen: stilles Wasser, Sprudelwasser oder Apfelsaft?"
---
kind: Prompt
name: take-order-product-keys
text:
  de: Sie können auch die 1 für stilles Wasser, die 2 für Sprudelwasser oder die 3 für Apfelsaft drücken.
---
kind: Prompt
name: take-order-ask-quantity
text:
  de: Wie viele Kisten?
---
kind: Prompt
name: take-order-quantity-keys
text:
  de: Sie können die Anzahl auch eingeben und danach die Raute-Taste drücken.
---
kind: Prompt
name: take-order-ask-delivery-day
text:
  de: An welchem Tag sollen wir liefern?
---
kind: Prompt
name: take-order-day-keys
text:
  de: "Sie können auch vier Ziffern eingeben: zwei für den Tag und zwei für den Monat. Drücken Sie danach die Raute-Taste."
---
kind: Prompt
name: take-order-your-order
text:
  de: Das ist Ihre Bestellung.
---
kind: Prompt
name: take-order-quantity-is
text:
  de: "Anzahl der Kisten:"
---
kind: Prompt
name: take-order-delivery-is
text:
  de: "Lieferung:"
---
kind: Prompt
name: take-order-confirm-order
text:
  de: Soll ich die Bestellung aufgeben? Sagen Sie ja oder drücken Sie die 1. Zum Ändern sagen Sie nein oder drücken die 2.
---
kind: Prompt
name: take-order-order-failed
text:
  de: Ich konnte Ihre Bestellung nicht bestätigen. Ein Mitarbeiter hilft Ihnen weiter.
---
kind: Prompt
name: take-order-ordered
text:
  de: Vielen Dank. Ihre Bestellung ist aufgegeben.
---
kind: Prompt
name: take-order-order-number-is
text:
  de: Ihre Bestellnummer lautet
---
kind: Prompt
name: take-order-total-is
text:
  de: Der Gesamtbetrag ist
---
kind: Prompt
name: take-order-farewell
text:
  de: Auf Wiederhören.
---
kind: Prompt
name: take-order-day-taken
text:
  de: An diesem Tag sind leider alle Liefertermine vergeben. Wählen Sie bitte einen anderen, oder fragen Sie nach einem Mitarbeiter.
---
kind: Prompt
name: take-order-sold-out
text:
  de: Das ist leider ausverkauft. Wählen Sie bitte etwas anderes, oder fragen Sie nach einem Mitarbeiter.
