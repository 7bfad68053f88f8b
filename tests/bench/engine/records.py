"""Generates the JSON records of the everyday load."""

import json
import random
import uuid

COUNT = 2000
_CITIES = ("Prague", "Lisbon", "Seoul", "Nairobi", "Toronto", "Osaka", "Lima", "Hamburg")
_STATES = ("created", "paid", "packed", "shipped", "delivered")


def _order(chance):
    def identifier():
        return str(uuid.UUID(int=chance.getrandbits(128)))

    items = [
        {
            "sku": f"SKU-{chance.randrange(10**6):06d}",
            "quantity": chance.randint(1, 5),
            "price": chance.randrange(100, 20000) / 100,
            "currency": "EUR",
        }
        for _ in range(chance.randint(2, 4))
    ]
    return {
        "order_id": identifier(),
        "session_id": identifier(),
        "status": chance.choice(_STATES),
        "items": items,
        "address": {
            "street": f"{chance.randint(1, 200)} Market Street",
            "city": chance.choice(_CITIES),
            "postal_code": f"{chance.randrange(10**5):05d}",
        },
        "user_agent": f"Mozilla/5.0 (X11; Linux x86_64) Firefox/{chance.randint(100, 140)}.0",
    }


def write(directory):
    """Writes a file with one order of about 500 bytes on each line, and returns its path.

    It is always the same.
    """
    chance = random.Random(1)
    path = directory / "orders.jsonl"
    path.write_text("".join(json.dumps(_order(chance), separators=(",", ":")) + "\n" for _ in range(COUNT)))
    return path
