"""The tools, resources and prompts that the conformance suite expects. Other requests reach the product."""

import json
from base64 import b64encode

import mcp_types as types
from mcp.server.request_state import RequestStateBoundary, RequestStateSecurity
from mcp.shared.exceptions import MCPError


def text(value):
    return {"type": "text", "text": str(value)}


def embedded(uri):
    return {"type": "resource", "resource": {"uri": uri, "mimeType": "text/plain", "text": "Ada likes tea."}}


def form(**fields):
    return {"type": "object", "properties": fields}


def question(name, type="string"):
    schema = form(**{name: {"type": type}}) | {"required": [name]}
    return {"method": "elicitation/create", "params": {"message": f"{name}?", "requestedSchema": schema}}


STRING = {"type": "string"}
CHOICE = STRING | {"enum": ["option1", "option2", "option3"]}
TITLED = [{"const": f"value{number}", "title": f"Value {number}"} for number in (1, 2, 3)]
IMAGE = {"type": "image", "mimeType": "image/png", "data": b64encode(b"\x89PNG\r\n\x1a\n").decode()}
MESSAGE = {"role": "user", "content": text("What is the capital of France?")}
SAMPLE = {"method": "sampling/createMessage", "params": {"messages": [MESSAGE], "maxTokens": 100}}
ROOTS = {"method": "roots/list", "params": {}}
ASKING = "test_input_required_result_"

CONTENTS = {
    "test_simple_text": [text("Ada likes tea.")],
    "test_image_content": [IMAGE],
    "test_audio_content": [{"type": "audio", "mimeType": "audio/wav", "data": b64encode(b"RIFF\4\0\0\0WAVE").decode()}],
    "test_embedded_resource": [embedded("test://embedded-resource")],
    "test_multiple_content_types": [text("Three kinds:"), IMAGE, embedded("test://mixed-content-resource")],
}
FORMS = {
    "test_elicitation": form(username=STRING, email=STRING),
    "test_elicitation_sep1034_defaults": form(
        name=STRING | {"default": "John Doe"},
        age={"type": "integer", "default": 30},
        score={"type": "number", "default": 95.5},
        status=STRING | {"enum": ["active", "inactive", "pending"], "default": "active"},
        verified={"type": "boolean", "default": True},
    ),
    "test_elicitation_sep1330_enums": form(
        untitledSingle=CHOICE,
        titledSingle=STRING | {"oneOf": TITLED},
        legacyEnum=STRING | {"enum": ["opt1", "opt2", "opt3"], "enumNames": ["One", "Two", "Three"]},
        untitledMulti={"type": "array", "items": CHOICE},
        titledMulti={"type": "array", "items": {"anyOf": TITLED}},
    ),
}
ROUNDS = {
    "test_streaming_elicitation": [{"user_name": question("name")}],
    f"{ASKING}elicitation": [{"user_name": question("name")}],
    f"{ASKING}sampling": [{"capital_question": SAMPLE}],
    f"{ASKING}list_roots": [{"client_roots": ROOTS}],
    f"{ASKING}request_state": [{"confirm": question("ok", "boolean")}],
    f"{ASKING}tampered_state": [{"confirm": question("ok", "boolean")}],
    f"{ASKING}multiple_inputs": [{"user_name": question("name"), "greeting": SAMPLE, "client_roots": ROOTS}],
    f"{ASKING}multi_round": [{"step1": question("name")}, {"step2": question("color")}],
}
"""The input that each tool asks for, round by round."""
LOGGING = ("test_tool_with_logging", "test_logging_tool")
TOOLS = (
    *(*CONTENTS, *FORMS, *ROUNDS, *LOGGING, f"{ASKING}capabilities"),
    *("test_error_handling", "test_tool_with_progress", "test_sampling", "test_missing_capability"),
)
PROMPTS = {
    "test_simple_prompt": lambda: [text("Who likes tea?")],
    "test_prompt_with_arguments": lambda arg1, arg2: [text(f"{arg1=}, {arg2=}")],
    "test_prompt_with_embedded_resource": lambda resourceUri: [embedded(resourceUri)],
    "test_prompt_with_image": lambda: [IMAGE, text("What is this?")],
    f"{ASKING}prompt": lambda: [text("Thank you.")],
}
RESOURCES = {
    "test://static-text": {"mimeType": "text/plain", "text": "Ada likes tea."},
    "test://static-binary": {"mimeType": "image/png", "blob": IMAGE["data"]},
    "test://template/123/data": {"mimeType": "application/json", "text": json.dumps({"id": "123"})},
}


def ask(rounds, params):
    """Request the input of the first unanswered round, if there is one."""
    number = int(params.request_state or 0)
    number += rounds[number].keys() <= (params.input_responses or {}).keys()
    if number < len(rounds):
        return types.InputRequiredResult(input_requests=rounds[number], request_state=str(number))
    return None


async def call_tool(context, params):
    name, session, answer = params.name, context.session, "Done."
    related = {"related_request_id": context.request_id}
    if name in ROUNDS:
        if asking := ask(ROUNDS[name], params):
            return asking
        answer = f"state-ok: {params.input_responses}"
    elif name in FORMS:
        answer = await session.elicit_form((params.arguments or {}).get("message", name), FORMS[name], **related)
    elif name in LOGGING:
        for step in ("started", "working", "completed"):
            await session.send_log_message("info", step, **related)
    elif name == "test_tool_with_progress":
        for done in (0, 50, 100):
            await session.report_progress(done, 100)
    elif name == "test_sampling":
        message = types.SamplingMessage(role="user", content=text(params.arguments["prompt"]))
        answer = await session.create_message([message], max_tokens=100, **related)
    elif name == "test_missing_capability" and session.client_capabilities.sampling is None:
        raise MCPError(-32021, "This tool needs sampling.", {"requiredCapabilities": {"sampling": {}}})
    elif name == f"{ASKING}capabilities":
        wanted = {"sampling": SAMPLE, "elicitation": question("name")}
        possible = {kind: one for kind, one in wanted.items() if getattr(session.client_capabilities, kind) is not None}
        if asking := ask([possible], params):
            return asking
    return types.CallToolResult(content=CONTENTS.get(name, [text(answer)]), is_error=name == "test_error_handling")


async def get_prompt(context, params):
    if params.name.startswith(ASKING) and (asking := ask([{"user_context": question("context")}], params)):
        return asking
    contents = PROMPTS[params.name](**params.arguments or {})
    return types.GetPromptResult(messages=[{"role": "user", "content": content} for content in contents])


async def read_resource(context, params):
    return types.ReadResourceResult(contents=[{"uri": params.uri, **RESOURCES[params.uri]}])


async def complete(context, params):
    return types.CompleteResult(completion=types.Completion(values=[]))


async def accept(context, params):
    return types.EmptyResult()


def with_fixtures(server):
    def extend(kind, verb, handler, field, listed):
        listing, using = (server.get_request_handler(f"{kind}/{method}") for method in ("list", verb))

        async def list_all(context, params):
            result = await listing.handler(context, params)
            getattr(result, kind).extend(listed)
            return result

        async def use(context, params):
            is_fixture = any(getattr(params, field) == getattr(one, field) for one in listed)
            return await (handler if is_fixture else using.handler)(context, params)

        server.add_request_handler(f"{kind}/list", listing.params_type, list_all)
        server.add_request_handler(f"{kind}/{verb}", using.params_type, use)

    extend("tools", "call", call_tool, "name", [types.Tool(name=n, description=n, input_schema=form()) for n in TOOLS])
    extend("prompts", "get", get_prompt, "name", [types.Prompt(name=n, description=n) for n in PROMPTS])
    extend("resources", "read", read_resource, "uri", [types.Resource(uri=n, name=n, description=n) for n in RESOURCES])
    server.add_request_handler("completion/complete", types.CompleteRequestParams, complete)
    for method in ("logging/setLevel", "resources/subscribe", "resources/unsubscribe"):
        server.add_request_handler(method, types.RequestParams, accept)
    server.middleware.append(RequestStateBoundary(RequestStateSecurity.ephemeral(), default_audience=server.name))
    return server
