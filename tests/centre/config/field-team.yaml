# The carrier through which customers reach the field team. The program adds a queue and a number for each of its agents.
kind: Trunk
name: budget
addresses: [$BUDGET/32]
