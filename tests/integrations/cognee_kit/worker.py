"""A Cognee process with a scripted model. It awaits each line of its input, and prints the result as a line of JSON."""

import asyncio
import json
import sys

import cognee
from cognee.modules.data.methods import get_datasets_by_name
from cognee.modules.pipelines.exceptions.exceptions import AfterRunHookError
from cognee.modules.users.methods import get_default_user
from cognee.tasks.ingestion.data_item import DataItem
from cognee.tests.journeys import mock_ai

from memoradb.integrations.cognee import register

DATASET = "shared"


async def learn(name):
    await cognee.add(DataItem(f"{name} lives in Rome.", label=name), dataset_name=DATASET, node_set=["people"])
    try:
        await cognee.cognify([DATASET])
    except AfterRunHookError as error:  # raised after the data is stored
        if "LanceDB compaction failed" not in str(error):  # Cognee's vector store conflicts between processes
            raise


async def search(text):
    return str(await cognee.search(text, cognee.SearchType.GRAPH_COMPLETION, datasets=[DATASET], only_context=True))


async def forget(name):
    (dataset,) = await get_datasets_by_name(DATASET, (await get_default_user()).id)
    for data in await cognee.datasets.list_data(dataset.id):
        if data.label == name:
            await cognee.forget(data_id=data.id, dataset_id=dataset.id)


async def main(replies):
    while line := await asyncio.to_thread(sys.stdin.readline):
        print(json.dumps(await eval(line), default=str), file=replies, flush=True)


if __name__ == "__main__":
    replies, sys.stdout = sys.stdout, sys.stderr
    mock_ai.install_all()
    register()
    asyncio.run(main(replies))
